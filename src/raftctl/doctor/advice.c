/* Writes the commands that doctor advises. */
#include "advice.h"

#include <string.h>
#include "../../client/health/tolerance.h"
#include "../../base/log.h"

#define TOKEN_COMMENT ADVICE_ON_WORKING_HOST "; prints ADDRESS and TOKEN"
#define TOKEN_STEP    "raftctl token  # " TOKEN_COMMENT

/* A part of a command line. */
struct command_part {
	char text[4 * sizeof(struct shell_word)];
};

/* Append " NAME VALUE", with the value as one word for the shell. */
static void add_option(struct command_part *o, const char *name, const char *value)
{
	const size_t len = strlen(o->text);

	(void)snprintf(o->text + len, sizeof(o->text) - len, " %s %s", name,
	               words_quote(value).text);
}

/* ---- commands for a host that `raftctl init` or `raftctl join` has set up ---- */

static void add_data_dir(struct command_part *o, const struct host *h)
{
	if (strcmp(h->data_dir, HOST_DEFAULT_DATA_DIR) != 0)
		add_option(o, "--data-dir", h->data_dir);
}

void advise_host_command(struct diagnosis *d, const char *command, const char *comment)
{
	struct command_part o = {""};

	add_data_dir(&o, &d->facts->host);
	report_step(d->report, "raftctl %s%s%s%s", command, o.text, comment != NULL ? "  # " : "",
	            comment != NULL ? comment : "");
}

/* Returns the options for `raftctl init` or `join` that reproduce this host's setup. Set `is_set_up` if host.json will
 * still exist when the user runs the command. The mount point and the addresses are then omitted, because the command
 * reads them from that file. */
static struct command_part setup_options(const struct host *h, bool is_set_up)
{
	struct command_part o;

	(void)snprintf(o.text, sizeof(o.text), "%s%s", host_has_node(h) ? "" : " --mount-only",
	               h->foreground ? " --foreground" : "");
	add_data_dir(&o, h);
	if (!is_set_up && !h->is_witness && strcmp(h->mount, HOST_DEFAULT_MOUNT) != 0)
		add_option(&o, "--mount", h->mount);
	if (!is_set_up && host_has_node(h))
		add_option(&o, "--listen", h->listen[0] != '\0' ? h->listen : h->address);
	if (!is_set_up && h->listen[0] != '\0')
		add_option(&o, "--advertise", h->address);
	return o;
}

void advise_setup(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;
	const struct host_origin origin = d->facts->origin;
	const bool is_ready = h->state == HOST_READY;
	const struct command_part o = setup_options(h, is_ready);

	if (origin.kind == ORIGIN_JOIN)
		report_step(d->report, "raftctl join %s TOKEN%s  # %s",
		            words_quote_address(origin.operand).text, o.text,
		            !is_ready && d->facts->config_path[0] == '\0'
		                    ? "with the token of the first attempt, or a new one"
		                    : "any word serves as TOKEN");
	else if (origin.kind == ORIGIN_RESTORE && !(is_ready && h->foreground))
		report_step(d->report, "raftctl init --restore %s%s",
		            words_quote(origin.operand).text, o.text);
	else
		report_step(d->report, "raftctl init%s", o.text);
}

/* Advise the command `before`, followed by --role and --group options and by `after`. The options give a new
 * certificate the same role and groups as this host's present one. */
static void advise_same_role(struct diagnosis *d, const char *before, const char *after)
{
	const struct facts *f = d->facts;
	char group[ACCESS_NAME_BYTES_MAX + 1];
	struct buf text = {0};

	buf_printf(&text, "--role %s", cert_role_name(f->role != 0 ? f->role : CERT_READER));
	for (size_t i = 0; f->rights != NULL && i < f->rights->n_members; i++) {
		const struct fs_str name = f->rights->members[i].group;

		(void)snprintf(group, sizeof(group), "%.*s", (int)name.len, name.p);
		buf_printf(&text, " --group %s", words_quote(group).text);
	}
	report_step(d->report, "%s %s%s", before, (const char *)text.data, after);
	buf_free(&text);
}

/* Advise creating a join token that gives this host its present role and groups. Set `is_listed` if the cluster still
 * lists the host's old certificate. `raftctl token --like` can then copy the role and the groups from that
 * certificate. */
static void advise_same_token(struct diagnosis *d, bool is_listed)
{
	const struct facts *f = d->facts;
	const struct shell_word name = words_quote(f->host.name);

	if (f->host.is_witness) {
		report_step(d->report, "raftctl token --role witness  # " TOKEN_COMMENT);
	} else if (host_has_node(&f->host)) {
		report_step(d->report, TOKEN_STEP);
	} else if (is_listed) {
		report_step(d->report, "raftctl token --like %s  # " TOKEN_COMMENT, name.text);
		report_step(d->report, "raftctl cert revoke %s  # " ADVICE_ON_WORKING_HOST,
		            name.text);
	} else if (f->rights != NULL || f->role >= CERT_ADMIN) {
		advise_same_role(d, "raftctl token", "  # " TOKEN_COMMENT);
	} else {
		advise_same_role(d, "raftctl token",
		                 "  # " TOKEN_COMMENT
		                 ". Add --group for each group that this host had");
	}
}

/* Advise granting the host's access rules again. The existing rules refer to its old key, and joining again creates a
 * new key. */
static void advise_same_rules(struct diagnosis *d)
{
	const struct access_table *t = d->facts->rights;
	const struct shell_word name = words_quote(d->facts->host.name);
	char path[PATH_MAX];

	for (size_t i = 0; t != NULL && i < t->n_rules; i++) {
		const struct access_rule *rule = &t->rules[i];
		const bool grants = rule->level != ACCESS_NONE;

		(void)snprintf(path, sizeof(path), "/%.*s", (int)rule->path.len, rule->path.p);
		if (access_id_is_key(rule->subject))
			report_step(d->report,
			            "raftctl access %s cert:%s %s%s%s  # " ADVICE_ON_WORKING_HOST,
			            grants ? "grant" : "revoke", name.text,
			            grants ? access_level_name(rule->level) : "", grants ? " " : "",
			            words_quote(rule->path.len > 0 ? path + 1 : path).text);
	}
}

void advise_joining_again(struct diagnosis *d, bool force, bool replaces)
{
	const struct host *h = &d->facts->host;
	struct command_part o = setup_options(h, false);
	char replace[32] = "";

	if (h->is_witness)
		report_step(d->report, "# " ADVICE_TWO_SERVERS);
	advise_host_command(d, force ? "leave --force" : "leave",
	                    "renames the data of this host, and deletes none");
	/* A witness may not remove other nodes, so it cannot use `join --replace`. Another host must remove its old
	 * node. */
	if (replaces && h->is_witness)
		report_step(d->report, "raftctl member remove %llu  # " ADVICE_ON_WORKING_HOST,
		            ull(h->id));
	advise_same_token(d, replaces);
	if (replaces && h->id != 0 && !h->is_witness)
		(void)snprintf(replace, sizeof(replace), " --replace %llu", ull(h->id));
	if (h->name[0] != '\0' && strcmp(h->name, d->facts->hostname) != 0)
		add_option(&o, "--name", h->name);
	report_step(d->report, "raftctl join ADDRESS TOKEN%s%s", replace, o.text);
	advise_same_rules(d);
}

void advise_stopping_left_out(struct diagnosis *d, const struct survey_node *n)
{
	report_step(d->report,
	            "# stop node %llu on %s until this host is done; it was also left out",
	            ull(n->at.id), n->at.host);
}

/* The advice begins with stopping the other nodes that answer, and only then has `raftctl leave`. `raftctl recover` may
 * have excluded those nodes together with this host's node, and they may still form a cluster. If that cluster
 * confirmed the leave, the command would delete this host's data. The nodes need not be stopped if this host has proof
 * that its certificate is revoked. */
void advise_returning(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	for (size_t i = 0; !f->is_revoked && f->survey != NULL && i < f->survey->n; i++) {
		const struct survey_node *n = &f->survey->nodes[i];

		if (n->reachable && !n->hidden && facts_own_node(f, n->at.id) == NULL &&
		    host_has_node(&f->host))
			advise_stopping_left_out(d, n);
	}
	advise_joining_again(d, false, false);
	if (host_has_node(&f->host) && !f->host.is_witness)
		report_step(d->report,
		            "ls -d %s/" HOST_NODES_DIR ".left-*/%llu  # " ADVICE_OLD_DATA,
		            words_quote(f->host.data_dir).text, ull(f->host.id));
}

void advise_quota(struct diagnosis *d, uint64_t bytes_max, uint64_t inodes_max)
{
	char bytes[32] = "", inodes[32] = "";
	struct command_part o = {""};

	if (bytes_max != 0)
		(void)snprintf(bytes, sizeof(bytes), " --bytes %llu", ull(bytes_max));
	if (inodes_max != 0)
		(void)snprintf(inodes, sizeof(inodes), " --inodes %llu", ull(inodes_max));
	if (d->facts->has_record)
		add_data_dir(&o, &d->facts->host);
	else if (d->facts->cfg.path[0] != '\0')
		add_option(&o, "--cluster", d->facts->cfg.path);
	report_step(d->report, "raftctl quota set /%s%s%s  # as an admin; or delete files", bytes,
	            inodes, o.text);
}

void advise_new_service(struct diagnosis *d)
{
	advise_same_role(d, "raftctl cert create --help  # shows how to get a new one. Use", "");
}

/* ---- commands that only show information ---- */

void advise_doctor_on(struct diagnosis *d, const struct survey_node *n)
{
	report_step(d->report, "raftctl doctor  # on %s%s", n->at.host,
	            n->reachable ? "" : "; if that host is off, start it");
}

void advise_opening_port(struct diagnosis *d, const struct survey_node *n)
{
	report_step(d->report,
	            "nft list ruleset  # on %s; every firewall on the way must allow TCP port %u",
	            n->at.host, n->at.port);
}

void advise_if_running(struct diagnosis *d, const struct survey_node *n)
{
	if (n->reachable || n->hidden || n->err.code == RFS_EIDENTITY ||
	    n->err.code == RFS_EVERSION || facts_own_node(d->facts, n->at.id) != NULL)
		return;
	report_only_if(d->report, "the node on %s already runs", n->at.host);
	advise_opening_port(d, n);
}

void advise_if_any_running(struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++)
		advise_if_running(d, d->sorted[i]);
}

void advise_sudo(struct diagnosis *d, const char *cluster_file)
{
	report_step(d->report, "sudo raftctl doctor --cluster %s", words_quote(cluster_file).text);
}

void advise_log(struct diagnosis *d, const struct unit_facts *unit, const char *program)
{
	if (d->facts->has_services && unit->name[0] != '\0')
		report_step(d->report, "journalctl -n 30 -u %s", words_quote(unit->name).text);
	else if (d->facts->has_record)
		report_step(d->report, "# read the output of 'raftctl --foreground'");
	else
		report_step(d->report, "# read the output of %s", program);
}

/* ---- commands for a node ---- */

/* Returns the prefix that runs a command as the node's user, or "" if doctor runs as that user. Files that root creates
 * in the data directory would keep the node from starting. */
static struct command_part as_user_of(const struct node_facts *node)
{
	struct command_part o = {""};

	if (node->user_name[0] != '\0')
		(void)snprintf(o.text, sizeof(o.text), "runuser -u %s -- ",
		               words_quote(node->user_name).text);
	return o;
}

static void advise_raftd(struct diagnosis *d, const struct node_facts *node, const char *more)
{
	report_step(d->report, "%sraftd --cluster %s --id %llu%s", as_user_of(node).text,
	            words_quote(d->facts->cfg.path).text, ull(node->at.id), more);
}

void advise_node_start(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_services)
		report_step(d->report, "systemctl restart --no-block %s", node->unit.name);
	else if (!d->facts->has_record)
		advise_raftd(d, node, "");
}

void advise_node_restart(struct diagnosis *d, const struct node_facts *node)
{
	if (!d->facts->has_services && node->lock.pid > 0)
		report_step(d->report, "kill -KILL %ld%s", node->lock.pid,
		            d->facts->has_record ? "  # a new raftd starts by itself" : "");
	advise_node_start(d, node);
}

void advise_node_stop(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_services)
		report_step(d->report, "systemctl stop %s", node->unit.name);
	else if (d->facts->has_record)
		report_step(d->report, "# stop 'raftctl --foreground'");
	else if (node->lock.is_held)
		report_step(d->report, "# stop the raftd of node %llu", ull(node->at.id));
}

void advise_node_resume(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_record && !d->facts->has_services)
		advise_setup(d);
	else
		advise_node_start(d, node);
}

void advise_rebuild(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_record) {
		advise_host_command(d, "rebuild", "gets a copy from the other nodes");
	} else if (d->facts->has_services) {
		advise_node_stop(d, node);
		advise_raftd(d, node,
		             " --rebuild  # press Ctrl-C when 'raftctl member list' shows it as a "
		             "voter");
		advise_node_start(d, node);
	} else {
		advise_node_stop(d, node);
		advise_raftd(d, node, " --rebuild");
	}
}

void advise_replacing_host(struct diagnosis *d, raft_id lost)
{
	const struct wire_member *m = survey_member_of(view_members(d->survey), lost);

	if (facts_is_managed(d->facts) && m != NULL && m->is_witness) {
		report_step(d->report, "raftctl member remove %llu", ull(lost));
		report_step(d->report, "raftctl token --role witness  # " TOKEN_COMMENT);
		report_step(d->report, "raftctl join ADDRESS TOKEN  # on the new host");
	} else if (facts_is_managed(d->facts)) {
		report_step(d->report, TOKEN_STEP);
		report_step(d->report,
		            "raftctl join ADDRESS TOKEN --replace %llu  # on the new host",
		            ull(lost));
	} else {
		report_step(d->report, "raftctl member --help  # shows how to add a new node");
		report_step(d->report, "raftctl member remove %llu", ull(lost));
	}
}

void advise_adding_hosts(struct diagnosis *d)
{
	if ((d->facts->n_nodes == 0 || d->facts->host.is_witness) && facts_is_managed(d->facts))
		report_step(d->report, TOKEN_STEP);
	else if (d->facts->has_record)
		advise_host_command(d, "token",
		                    "prints the command that adds a host, which gets all data");
	else
		report_step(d->report, "raftctl member --help  # shows how to add new nodes");
}

void advise_recover_command(struct diagnosis *d, const struct node_facts *node, const char *kept)
{
	advise_node_stop(d, node);
	advise_recover_stopped(d, node, kept);
}

void advise_recover_stopped(struct diagnosis *d, const struct node_facts *node, const char *kept)
{
	report_step(d->report,
	            "%sraftctl recover %s --cluster %s%s%s  # shows what may be lost, and the "
	            "option that confirms it",
	            as_user_of(node).text, words_quote(node->data_dir).text,
	            words_quote(d->facts->cfg.path).text, kept[0] != '\0' ? " --keep " : "", kept);
	advise_node_resume(d, node);
}

void advise_recover(struct diagnosis *d, const struct node_facts *node, const char *running,
                    const char *kept)
{
	if (running[0] != '\0')
		report_step(d->report, "# stop the nodes %s, and start them again at the end",
		            running);
	advise_recover_command(d, node, kept);
	advise_adding_hosts(d);
}

void advise_restore(struct diagnosis *d)
{
	if (!d->facts->has_record) {
		report_step(d->report, "raftctl restore --help  # shows how to restore a backup");
		return;
	}
	advise_host_command(d, "leave --force", "renames the data of this host, and deletes none");
	report_step(d->report,
	            "raftctl init --restore BACKUP%s  # BACKUP is a file, or a directory of "
	            "backups. Later changes are lost",
	            setup_options(&d->facts->host, false).text);
	advise_adding_hosts(d);
}
