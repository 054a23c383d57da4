/* Builds the commands that `raftctl doctor` advises, and adds them to its report as steps. */
#include "advice.h"

#include <string.h>
#include "../../client/health/tolerance.h"
#include "../../base/log.h"

#define TOKEN_COMMENT ADVICE_ON_WORKING_HOST "; prints ADDRESS and TOKEN"

/* ---- commands for a host that was set up with `raftctl init` or `raftctl join` ---- */

void advise_host_command(struct diagnosis *d, struct shell_line command, const char *explanation)
{
	host_add_data_dir(&command, &d->facts->host);
	if (explanation != NULL)
		report_explained(d->report, command, "%s", explanation);
	else
		report_step(d->report, command);
}

void advise_leave(struct diagnosis *d, const char *option)
{
	const struct facts *f = d->facts;
	const struct leave_facts leave = {
	        .state = f->host.state,
	        .is_clone = option != NULL && strcmp(option, "--clone") == 0,
	        .is_revoked = f->is_revoked,
	        .may_have_only_copy = f->n_nodes > 0 && f->nodes[0].may_have_only_copy,
	};

	advise_host_command(d, SHELL_LINE("raftctl", "leave", option), leave_describe(leave));
}

void advise_installing(struct diagnosis *d)
{
	report_explained(d->report, SHELL_LITERAL("apt install ./raftd_*.deb ./raftfs_*.deb"),
	                 "installs the newer packages. If you installed raftfs from an archive, "
	                 "run ./install.sh from the newer archive instead");
}

/* Returns `command`, a `raftctl init` or `raftctl join`, with the options that reproduce this host's setup. Set
 * `is_set_up` if this host's settings file, host.json, will still exist when the user runs the command. The options for
 * the mount point and the addresses are then omitted, because the command reads those values from host.json. */
static struct shell_line with_setup(struct shell_line command, const struct host *h, bool is_set_up)
{
	SHELL_ADD(&command, host_has_node(h) ? NULL : "--mount-only",
	          h->foreground ? "--foreground" : NULL);
	host_add_data_dir(&command, h);
	if (!is_set_up && !h->is_witness && strcmp(h->mount, HOST_DEFAULT_MOUNT) != 0)
		SHELL_ADD(&command, "--mount", h->mount);
	if (!is_set_up && host_has_node(h))
		SHELL_ADD(&command, "--listen", h->listen[0] != '\0' ? h->listen : h->address);
	if (!is_set_up && h->listen[0] != '\0')
		SHELL_ADD(&command, "--advertise", h->address);
	return command;
}

void advise_setup(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;
	const struct host_origin origin = d->facts->origin;
	const bool is_ready = h->state == HOST_READY;
	struct shell_line command =
	        SHELL_LINE("raftctl", origin.kind == ORIGIN_JOIN ? "join" : "init");

	if (origin.kind == ORIGIN_JOIN) {
		SHELL_ADD(&command, origin.operand, "TOKEN");
		report_explained(
		        d->report, with_setup(command, h, is_ready), "%s",
		        !is_ready && d->facts->config_path[0] == '\0'
		                ? "as TOKEN, use the token with which you first tried to join, or "
		                  "a new one"
		                : "TOKEN can be any word, because this host has already joined");
		return;
	}
	if (origin.kind == ORIGIN_RESTORE && !(is_ready && h->foreground))
		SHELL_ADD(&command, "--restore", origin.operand);
	report_step(d->report, with_setup(command, h, is_ready));
}

/* Returns `command` with the options that give a new certificate the same role and groups as this host's current
 * certificate. */
static struct shell_line with_same_role(struct shell_line command, const struct facts *f)
{
	SHELL_ADD(&command, "--role", cert_role_name(f->role != 0 ? f->role : CERT_READER));
	for (size_t i = 0; f->rights != NULL && i < f->rights->n_members; i++) {
		const struct fs_str name = f->rights->members[i].group;

		SHELL_ADD(&command, "--group", shell_format("%.*s", (int)name.len, name.p).text);
	}
	return command;
}

void advise_token(struct diagnosis *d, const char *role)
{
	struct shell_line command = SHELL_LINE("raftctl", "token");

	if (role != NULL)
		SHELL_ADD(&command, "--role", role);
	report_elsewhere(d->report, command, TOKEN_COMMENT);
}

/* Returns the --role of the join token for a host that replaces node `id`. That is "standby" if the node is a standby,
 * so that its replacement does not become a voter. Otherwise returns NULL, for the default role. */
static const char *role_like(const struct diagnosis *d, raft_id id)
{
	return d->survey != NULL && standbys_include(d->survey, id) ? "standby" : NULL;
}

/* Advise creating a join token that gives this host its current role and groups. `is_listed` says whether the cluster
 * still lists the host's old certificate. If it does, `raftctl token --like` can copy the role and the groups from that
 * certificate. */
static void advise_same_token(struct diagnosis *d, bool is_listed)
{
	const struct facts *f = d->facts;
	const bool knows_groups = f->rights != NULL || f->role >= CERT_ADMIN;

	if (f->host.is_witness || host_has_node(&f->host)) {
		advise_token(d, f->host.is_witness ? "witness" : role_like(d, f->host.id));
	} else if (is_listed) {
		report_elsewhere(d->report, SHELL_LINE("raftctl", "token", "--like", f->host.name),
		                 TOKEN_COMMENT);
		report_elsewhere(d->report, SHELL_LINE("raftctl", "cert", "revoke", f->host.name),
		                 ADVICE_ON_WORKING_HOST);
	} else {
		report_elsewhere(
		        d->report, with_same_role(SHELL_LINE("raftctl", "token"), f),
		        TOKEN_COMMENT "%s",
		        knows_groups ? "" : ". Add --group for each group that this host was in");
	}
}

/* Advise the commands that recreate this host's access rules after it joins again. The existing rules will no longer
 * apply, because they refer to the host's old public key, and joining creates a new one. */
static void advise_same_rules(struct diagnosis *d)
{
	const struct access_table *t = d->facts->rights;
	const struct shell_arg subject = shell_format("cert:%s", d->facts->host.name);
	char path[PATH_MAX];

	for (size_t i = 0; t != NULL && i < t->n_rules; i++) {
		const struct access_rule *rule = &t->rules[i];
		const bool grants = rule->level != ACCESS_NONE;

		(void)snprintf(path, sizeof(path), "%.*s", (int)rule->path.len, rule->path.p);
		if (access_id_is_key(rule->subject))
			report_elsewhere(d->report,
			                 SHELL_LINE("raftctl", "access",
			                            grants ? "grant" : "revoke", subject.text,
			                            grants ? access_level_name(rule->level) : NULL,
			                            shell_key(path).text),
			                 ADVICE_ON_WORKING_HOST);
	}
}

void advise_joining_again(struct diagnosis *d, bool force, bool replaces)
{
	const struct host *h = &d->facts->host;
	struct shell_line join = SHELL_LINE("raftctl", "join", "ADDRESS", "TOKEN");

	if (h->is_witness)
		report_task(d->report, ADVICE_TWO_SERVERS);
	advise_leave(d, force ? "--force" : NULL);
	/* `raftctl join --replace` removes the host's old node, but a witness is not allowed to remove nodes. So advise
	 * removing the old node from another host. */
	if (replaces && h->is_witness)
		report_elsewhere(
		        d->report,
		        SHELL_LINE("raftctl", "member", "remove", shell_number(h->id).text),
		        ADVICE_ON_WORKING_HOST);
	advise_same_token(d, replaces);
	if (replaces && h->id != 0 && !h->is_witness)
		SHELL_ADD(&join, "--replace", shell_number(h->id).text);
	join = with_setup(join, h, false);
	if (h->name[0] != '\0' && strcmp(h->name, d->facts->hostname) != 0)
		SHELL_ADD(&join, "--name", h->name);
	report_step(d->report, join);
	advise_same_rules(d);
}

void advise_stopping_left_out(struct diagnosis *d, const struct survey_node *n)
{
	report_task(d->report,
	            "stop node %llu on %s until this host is repaired. Like the node on this host, "
	            "that node is no longer a member of the cluster",
	            ull(n->at.id), n->at.host);
}

static void advise_listing_old_data(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;
	struct shell_line command = SHELL_LINE("ls", "-d", h->data_dir);

	SHELL_ADD_SYNTAX(&command, "/" HOST_NODES_DIR ".left-*/");
	shell_line_extend(&command, shell_number(h->id).text);
	report_explained(d->report, command, ADVICE_OLD_DATA);
}

/* Advise how a host that the cluster no longer accepts can leave and join again.
 *
 * `raftctl recover` may have excluded other nodes together with this host's node, and the excluded nodes may still run
 * as a cluster of their own. That cluster could confirm this host's removal, and `raftctl leave` would then delete this
 * host's data. So first advise stopping all other nodes that respond, unless this host has proof that its certificate
 * is revoked. */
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
		advise_listing_old_data(d);
}

void advise_quota(struct diagnosis *d, uint64_t bytes_max, uint64_t inodes_max)
{
	struct shell_line command = SHELL_LINE("raftctl", "quota", "set", "/");

	if (bytes_max != 0)
		SHELL_ADD(&command, "--bytes", shell_number(bytes_max).text);
	if (inodes_max != 0)
		SHELL_ADD(&command, "--inodes", shell_number(inodes_max).text);
	if (d->facts->has_record)
		host_add_data_dir(&command, &d->facts->host);
	else if (d->facts->cfg.path[0] != '\0')
		SHELL_ADD(&command, "--cluster", d->facts->cfg.path);
	report_explained(d->report, report_on_cluster(d->report, command),
	                 "raises the quota, and needs the admin role. Alternatively, delete files "
	                 "to get below the quota");
}

void advise_new_service(struct diagnosis *d)
{
	report_explained(d->report, SHELL_LITERAL("raftctl cert create --help"),
	                 "shows how to create a new certificate. Create it with the options %s",
	                 with_same_role((struct shell_line){0}, d->facts).text);
}

/* ---- commands that only show information ---- */

void advise_doctor(struct diagnosis *d, const char *when)
{
	report_explained(d->report, report_doctor_command(d->report), "%s", when);
}

void advise_disk_log(struct diagnosis *d)
{
	report_explained(d->report, SHELL_LITERAL("dmesg | tail -n 30"), "shows any disk errors");
}

void advise_doctor_on(struct diagnosis *d, const struct survey_node *n)
{
	report_elsewhere(d->report, SHELL_LITERAL("raftctl doctor"), "on %s%s", n->at.host,
	                 n->reachable ? "" : "; if that host is off, start it");
}

void advise_doctor_elsewhere(struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++)
		if (facts_own_node(d->facts, d->sorted[i]->at.id) == NULL)
			advise_doctor_on(d, d->sorted[i]);
}

void advise_opening_port(struct diagnosis *d, const struct survey_node *n)
{
	report_elsewhere(d->report, SHELL_LITERAL("nft list ruleset"),
	                 "on %s; every firewall on the path must allow TCP port %u", n->at.host,
	                 n->at.port);
}

void advise_if_running(struct diagnosis *d, const struct survey_node *n)
{
	if (n->reachable || n->hidden || n->err.code == RFS_EIDENTITY ||
	    n->err.code == RFS_EVERSION || facts_own_node(d->facts, n->at.id) != NULL)
		return;
	report_only_if(d->report, "the node on %s is already running", n->at.host);
	advise_opening_port(d, n);
}

void advise_if_any_running(struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++)
		advise_if_running(d, d->sorted[i]);
}

void advise_sudo(struct diagnosis *d, const char *cluster_file)
{
	report_step(d->report, SHELL_LINE("sudo", "raftctl", "doctor", "--cluster", cluster_file));
}

void advise_log(struct diagnosis *d, const struct unit_facts *unit, const char *program)
{
	if (d->facts->has_services && unit->name[0] != '\0')
		report_step(d->report, SHELL_LINE("journalctl", "-n", "30", "-u", unit->name));
	else if (d->facts->has_record)
		report_task(d->report, "read the output of the raftctl command that was started "
		                       "with --foreground");
	else
		report_task(d->report, "read the output of %s", program);
}

/* ---- commands for a node ---- */

/* Returns "runuser -u USER --", to put before a command that must run as the user of `node`. The result is empty if
 * doctor already runs as that user. If root ran the command, the files that it creates in the data directory would keep
 * the node from starting. */
static struct shell_line as_user_of(const struct node_facts *node)
{
	if (node->user_name[0] == '\0')
		return (struct shell_line){0};
	return SHELL_LINE("runuser", "-u", node->user_name, "--");
}

static struct shell_line raftd_command(const struct diagnosis *d, const struct node_facts *node,
                                       const char *option)
{
	struct shell_line command = as_user_of(node);

	SHELL_ADD(&command, "raftd", "--cluster", d->facts->cfg.path, "--id",
	          shell_number(node->at.id).text, option);
	return command;
}

void advise_node_start(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_services)
		report_step(d->report,
		            SHELL_LINE("systemctl", "restart", "--no-block", node->unit.name));
	else if (!d->facts->has_record)
		report_step(d->report, raftd_command(d, node, NULL));
}

void advise_node_restart(struct diagnosis *d, const struct node_facts *node)
{
	if (!d->facts->has_services && node->lock.pid > 0)
		report_explained(
		        d->report,
		        SHELL_LINE("kill", "-KILL", shell_number((uint64_t)node->lock.pid).text),
		        "kills the node%s",
		        d->facts->has_record ? "; a new raftd starts automatically" : "");
	advise_node_start(d, node);
}

void advise_node_stop(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_services)
		report_step(d->report, SHELL_LINE("systemctl", "stop", node->unit.name));
	else if (d->facts->has_record)
		report_task(d->report, "stop the raftctl command that runs with --foreground");
	else if (node->lock.is_held)
		report_task(d->report, "stop the raftd process of node %llu", ull(node->at.id));
}

void advise_node_resume(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_record && !d->facts->has_services)
		advise_setup(d);
	else
		advise_node_start(d, node);
}

static bool has_two_servers(const struct diagnosis *d)
{
	const struct wire_status *st = d->survey != NULL ? view_members(d->survey) : NULL;
	unsigned servers = 0;

	for (size_t i = 0; st != NULL && !st->split.has_stopped && i < st->n_members; i++)
		servers += !st->members[i].learner && !st->members[i].is_witness;
	return servers >= 2;
}

void advise_before_adding(struct diagnosis *d, const struct node_facts *node)
{
	if (d->survey != NULL &&
	    refusal_of_rebuild(d->survey, node->at.id, &(struct rfs_err){0}) != 0)
		advise_doctor_elsewhere(d);
	if (!has_two_servers(d) && (node->at.is_witness || d->facts->host.is_witness))
		report_task(d->report, ADVICE_TWO_SERVERS);
}

void advise_rebuild(struct diagnosis *d, const struct node_facts *node)
{
	advise_before_adding(d, node);
	if (d->facts->has_record) {
		advise_host_command(d, SHELL_LITERAL("raftctl rebuild"),
		                    "fetches a new copy of the data from the other nodes");
	} else if (d->facts->has_services) {
		const struct wire_member *m =
		        d->survey != NULL ? survey_member_of(view_members(d->survey), node->at.id)
		                          : NULL;

		advise_node_stop(d, node);
		report_explained(d->report, raftd_command(d, node, "--rebuild"),
		                 "press Ctrl-C when 'raftctl member list' shows the node as a %s",
		                 m != NULL && m->learner && !m->promote ? "follower" : "voter");
		advise_node_start(d, node);
	} else {
		advise_node_stop(d, node);
		report_step(d->report, raftd_command(d, node, "--rebuild"));
	}
}

void advise_replacing_host(struct diagnosis *d, raft_id lost)
{
	const struct wire_member *m = survey_member_of(view_members(d->survey), lost);

	if (facts_is_managed(d->facts) && m != NULL && m->is_witness) {
		report_step(d->report,
		            report_on_cluster(d->report, SHELL_LINE("raftctl", "member", "remove",
		                                                    shell_number(lost).text)));
		if (!has_two_servers(d))
			report_task(d->report, ADVICE_TWO_SERVERS);
		advise_token(d, "witness");
		report_elsewhere(d->report, SHELL_LITERAL("raftctl join ADDRESS TOKEN"),
		                 "on the new host");
	} else if (facts_is_managed(d->facts)) {
		advise_token(d, role_like(d, lost));
		report_elsewhere(d->report,
		                 SHELL_LINE("raftctl", "join", "ADDRESS", "TOKEN", "--replace",
		                            shell_number(lost).text),
		                 "on the new host");
	} else {
		report_explained(d->report, SHELL_LITERAL("raftctl member --help"),
		                 "shows how to add a new node");
		report_step(d->report,
		            report_on_cluster(d->report, SHELL_LINE("raftctl", "member", "remove",
		                                                    shell_number(lost).text)));
	}
}

void advise_adding_hosts(struct diagnosis *d)
{
	if ((d->facts->n_nodes == 0 || d->facts->host.is_witness) && facts_is_managed(d->facts))
		advise_token(d, NULL);
	else if (d->facts->has_record)
		advise_host_command(
		        d, SHELL_LITERAL("raftctl token"),
		        "prints the command that adds a host. The new host receives all data");
	else
		report_explained(d->report, SHELL_LITERAL("raftctl member --help"),
		                 "shows how to add new nodes");
}

void advise_recover_command(struct diagnosis *d, const struct node_facts *node, const char *kept)
{
	advise_node_stop(d, node);
	advise_recover_stopped(d, node, kept);
}

void advise_recover_stopped(struct diagnosis *d, const struct node_facts *node, const char *kept)
{
	struct shell_line command = as_user_of(node);

	SHELL_ADD(&command, "raftctl", "recover", shell_path(node->data_dir).text, "--cluster",
	          d->facts->cfg.path);
	if (kept[0] != '\0')
		SHELL_ADD(&command, "--keep", kept);
	report_explained(
	        d->report, command,
	        "shows which changes may be lost, and which option to add to confirm the recovery");
	advise_node_resume(d, node);
}

void advise_recover(struct diagnosis *d, const struct node_facts *node, const char *running,
                    const char *kept)
{
	if (strchr(running, ',') != NULL)
		report_task(d->report, "stop nodes %s, and start them again after the last step",
		            running);
	else if (running[0] != '\0')
		report_task(d->report, "stop node %s, and start it again after the last step",
		            running);
	advise_recover_command(d, node, kept);
	advise_adding_hosts(d);
}

void advise_takeover(struct diagnosis *d)
{
	struct shell_line command = SHELL_LINE("raftctl", "takeover");

	if (d->facts->has_record)
		host_add_data_dir(&command, &d->facts->host);
	else if (d->facts->cfg.path[0] != '\0')
		SHELL_ADD(&command, "--cluster", d->facts->cfg.path);
	report_explained(d->report, command,
	                 "shows which changes the takeover may lose, and asks for confirmation");
}

void advise_freeing_id(struct diagnosis *d)
{
	report_elsewhere(
	        d->report,
	        SHELL_LINE("raftctl", "member", "remove", shell_number(d->facts->host.id).text),
	        "on a host of the other side of the split. Skip this step unless that side lists "
	        "the node in this command as a member that is not working");
}

void advise_rejoining_instead(struct diagnosis *d, const char *condition)
{
	report_task(d->report,
	            "if %s, use 'raftctl rejoin' instead of the next steps. If the cluster that "
	            "you rejoin still lists the node of this host as a member, first run '%s' on a "
	            "working host of that cluster",
	            condition,
	            SHELL_LINE("raftctl", "member", "remove", shell_number(d->facts->host.id).text)
	                    .text);
}

void advise_rejoining(struct diagnosis *d)
{
	if (d->facts->host.foreground && !d->facts->is_supervised) {
		advise_setup(d);
		report_task(d->report, "leave the previous command running, even though it cannot "
		                       "mount the directory");
	}
	advise_token(d, "standby");
	advise_host_command(
	        d, SHELL_LITERAL("raftctl rejoin ADDRESS TOKEN"),
	        "makes this host a standby, and saves the changes that exist only here");
}

void advise_restore(struct diagnosis *d)
{
	if (!d->facts->has_record) {
		report_explained(d->report, SHELL_LITERAL("raftctl restore --help"),
		                 "shows how to restore a backup");
		return;
	}
	advise_leave(d, "--force");
	report_explained(
	        d->report,
	        with_setup(SHELL_LITERAL("raftctl init --restore BACKUP"), &d->facts->host, false),
	        "BACKUP is a backup file or a directory of backups. Changes made after the backup "
	        "are lost");
	advise_adding_hosts(d);
}
