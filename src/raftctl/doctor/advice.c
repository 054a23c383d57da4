/* Writes the commands that doctor advises. */
#include "advice.h"

#include <string.h>
#include "../../client/tolerance.h"
#include "../../base/log.h"

#define TOKEN_COMMENT ADVICE_ON_WORKING_HOST "; prints ADDRESS and TOKEN"
#define TOKEN_STEP    "raftctl token  # " TOKEN_COMMENT

/* Add the step in `text`, and free the buffer. */
static void add_step(struct diagnosis *d, struct buf *text, const char *comment)
{
	report_step(d->report, "%.*s%s%s", (int)text->len, (const char *)text->data,
	            comment != NULL ? "  # " : "", comment != NULL ? comment : "");
	buf_free(text);
}

/* ---- commands for a host from init or join ---- */

static void put_data_dir(const struct host *h, struct buf *text)
{
	if (strcmp(h->data_dir, HOST_DEFAULT_DATA_DIR) != 0)
		buf_printf(text, " --data-dir %s", words_quote(h->data_dir).text);
}

void advise_host_command(struct diagnosis *d, const char *command, const char *comment)
{
	struct buf text = {0};

	buf_printf(&text, "raftctl %s", command);
	put_data_dir(&d->facts->host, &text);
	add_step(d, &text, comment);
}

/* Append the options that set up the host as it is now. A host that `is_set_up` has a record, from
 * which the command takes the mount point and the address. */
static void put_setup_options(const struct host *h, bool is_set_up, struct buf *text)
{
	buf_printf(text, "%s%s", host_has_node(h) ? "" : " --mount-only",
	           h->foreground ? " --foreground" : "");
	put_data_dir(h, text);
	if (is_set_up)
		return;
	if (strcmp(h->mount, HOST_DEFAULT_MOUNT) != 0)
		buf_printf(text, " --mount %s", words_quote(h->mount).text);
	if (host_has_node(h))
		buf_printf(text, " --listen %s", words_quote(h->address).text);
}

void advise_setup(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;
	const char *backup = strstr(h->origin, " --restore ");
	bool is_ready = h->state == HOST_READY, has_joined = strncmp(h->origin, "join ", 5) == 0;
	bool needs_token = has_joined && !is_ready && d->facts->config_path[0] == '\0';
	struct buf text = {0};

	if (has_joined)
		buf_printf(&text, "raftctl join %s TOKEN", words_quote(h->origin + 5).text);
	else if (backup != NULL && !(is_ready && h->foreground))
		buf_printf(&text, "raftctl init --restore %s",
		           words_quote(backup + strlen(" --restore ")).text);
	else
		buf_printf(&text, "raftctl init");
	put_setup_options(h, is_ready, &text);
	add_step(d, &text,
	         needs_token  ? "with the token of the first attempt, or a new one"
	         : has_joined ? "any word serves as TOKEN"
	                      : NULL);
}

/* Append the options that give a new certificate the role and the groups of the present one. */
static void put_role_and_groups(const struct facts *f, struct buf *text)
{
	char group[ACCESS_NAME_BYTES_MAX + 1];

	buf_printf(text, " --role %s", cert_role_name(f->role != 0 ? f->role : CERT_READER));
	for (size_t i = 0; f->rights != NULL && i < f->rights->n_members; i++) {
		const struct fs_str name = f->rights->members[i].group;

		(void)snprintf(group, sizeof(group), "%.*s", (int)name.len, name.p);
		buf_printf(text, " --group %s", words_quote(group).text);
	}
}

/* `is_listed`: the cluster still has the old certificate, and so knows its role and groups. */
static void advise_same_token(struct diagnosis *d, bool is_listed)
{
	const struct facts *f = d->facts;
	const struct shell_word name = words_quote(f->host.name);
	struct buf text = {0};

	if (f->host.is_witness) {
		report_step(d->report, "raftctl token --role witness  # " TOKEN_COMMENT);
	} else if (host_has_node(&f->host)) {
		report_step(d->report, TOKEN_STEP);
	} else if (is_listed) {
		report_step(d->report, "raftctl token --like %s  # " TOKEN_COMMENT, name.text);
		report_step(d->report, "raftctl cert revoke %s  # " ADVICE_ON_WORKING_HOST,
		            name.text);
	} else {
		buf_printf(&text, "raftctl token");
		put_role_and_groups(f, &text);
		add_step(d, &text,
		         f->rights != NULL || f->role >= CERT_ADMIN ? TOKEN_COMMENT
		                                                    : TOKEN_COMMENT
		                 ". Add --group for each group that this host had");
	}
}

/* Rules for a certificate belong to its key, and the host gets a new key. */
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
	struct buf text = {0};

	advise_host_command(d, force ? "leave --force" : "leave",
	                    "renames the data of this host, and deletes none");
	advise_same_token(d, replaces);
	buf_printf(&text, "raftctl join ADDRESS TOKEN");
	if (replaces && h->id != 0)
		buf_printf(&text, " --replace %llu", ull(h->id));
	put_setup_options(h, false, &text);
	if (h->name[0] != '\0' && strcmp(h->name, d->facts->hostname) != 0)
		buf_printf(&text, " --name %s", words_quote(h->name).text);
	add_step(d, &text, NULL);
	advise_same_rules(d);
}

/* Nodes that `recover` has left out together may still accept each other. Without a proof of the
 * revocation, they could confirm the leave, which would then delete the data. */
void advise_returning(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	for (size_t i = 0; !f->is_revoked && f->survey != NULL && i < f->survey->n; i++) {
		const struct survey_node *n = &f->survey->nodes[i];

		if (n->reachable && !n->hidden && facts_own_node(f, n->at.id) == NULL &&
		    host_has_node(&f->host))
			report_step(d->report,
			            "# stop node %llu on %s until this host is done; it was also "
			            "left out",
			            ull(n->at.id), n->at.host);
	}
	advise_joining_again(d, false, false);
	if (host_has_node(&f->host))
		report_step(d->report,
		            "ls -d %s/" HOST_NODES_DIR ".left-*/%llu  # " ADVICE_OLD_DATA,
		            words_quote(f->host.data_dir).text, ull(f->host.id));
}

void advise_quota(struct diagnosis *d, uint64_t bytes_max, uint64_t inodes_max)
{
	struct buf text = {0};

	buf_printf(&text, "raftctl quota set /");
	if (bytes_max != 0)
		buf_printf(&text, " --bytes %llu", ull(bytes_max));
	if (inodes_max != 0)
		buf_printf(&text, " --inodes %llu", ull(inodes_max));
	if (d->facts->has_record)
		put_data_dir(&d->facts->host, &text);
	else if (d->facts->cfg.path[0] != '\0')
		buf_printf(&text, " --cluster %s", words_quote(d->facts->cfg.path).text);
	add_step(d, &text, "as an admin; or delete files");
}

void advise_new_service(struct diagnosis *d)
{
	struct buf text = {0};

	buf_printf(&text, "raftctl cert create --help  # shows how to get a new one. Use");
	put_role_and_groups(d->facts, &text);
	add_step(d, &text, NULL);
}

/* ---- commands that only show something ---- */

void advise_doctor_on(struct diagnosis *d, const struct survey_node *n)
{
	report_step(d->report, "raftctl doctor  # on %s%s", n->at.host,
	            n->reachable ? "" : "; if that host is off, start it");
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

/* Files that root creates in the data directory would keep the node from starting. */
static void put_user(const struct node_facts *node, struct buf *text)
{
	if (node->user_name[0] != '\0')
		buf_printf(text, "runuser -u %s -- ", words_quote(node->user_name).text);
}

static void put_raftd(const struct facts *f, const struct node_facts *node, struct buf *text)
{
	put_user(node, text);
	buf_printf(text, "raftd --cluster %s --id %llu", words_quote(f->cfg.path).text,
	           ull(node->at.id));
}

void advise_node_start(struct diagnosis *d, const struct node_facts *node)
{
	const struct facts *f = d->facts;
	struct buf text = {0};

	if (f->has_services) {
		report_step(d->report, "systemctl restart --no-block %s", node->unit.name);
	} else if (!f->has_record) {
		put_raftd(f, node, &text);
		add_step(d, &text, NULL);
	}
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
	struct buf text = {0};

	if (d->facts->has_record) {
		advise_host_command(d, "rebuild", "gets a copy from the other nodes");
		return;
	}
	advise_node_stop(d, node);
	put_raftd(d->facts, node, &text);
	buf_printf(&text, " --rebuild");
	add_step(d, &text,
	         d->facts->has_services
	                 ? "press Ctrl-C when 'raftctl member list' shows it as a voter"
	                 : NULL);
	if (d->facts->has_services)
		advise_node_start(d, node);
}

void advise_replacing_host(struct diagnosis *d, raft_id lost)
{
	const struct wire_member *m =
	        d->facts->survey != NULL
	                ? survey_member_of(tolerance_members(d->facts->survey), lost)
	                : NULL;

	if (facts_is_managed(d->facts) && m != NULL && m->is_witness) {
		report_step(d->report, "raftctl member remove %llu", ull(lost));
		report_step(d->report, "raftctl token --role witness  # " TOKEN_COMMENT);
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
	if (d->facts->n_nodes == 0 && facts_is_managed(d->facts))
		report_step(d->report, TOKEN_STEP);
	else if (d->facts->has_record)
		advise_host_command(d, "token", "prints the command that adds a host");
	else
		report_step(d->report, "raftctl member --help  # shows how to add new nodes");
}

void advise_recover_command(struct diagnosis *d, const struct node_facts *node, const char *kept)
{
	const struct facts *f = d->facts;
	struct buf text = {0};

	advise_node_stop(d, node);
	put_user(node, &text);
	buf_printf(&text, "raftctl recover %s", words_quote(node->data_dir).text);
	buf_printf(&text, " --cluster %s%s%s", words_quote(f->cfg.path).text,
	           kept[0] != '\0' ? " --keep " : "", kept);
	add_step(d, &text, "shows what may be lost, and the option that confirms it");
	advise_node_resume(d, node);
}

void advise_recover(struct diagnosis *d, const struct node_facts *node, const char *kept)
{
	if (kept[0] != '\0')
		report_step(d->report, "# stop the nodes %s, and start them again at the end",
		            kept);
	advise_recover_command(d, node, kept);
	advise_adding_hosts(d);
}

void advise_restore(struct diagnosis *d)
{
	struct buf text = {0};

	if (!d->facts->has_record) {
		report_step(d->report, "raftctl restore --help  # shows how to restore a backup");
		return;
	}
	advise_host_command(d, "leave --force", "renames the data of this host, and deletes none");
	buf_printf(&text, "raftctl init --restore BACKUP");
	put_setup_options(&d->facts->host, false, &text);
	add_step(d, &text, "BACKUP is a file, or a directory of backups. Later changes are lost");
	advise_adding_hosts(d);
}
