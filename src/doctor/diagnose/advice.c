/* Chooses the steps of the advice that several checks give. */
#include "advice.h"

#include <stdio.h>
#include "../../client/health/tolerance.h"
#include "../../client/health/standbys.h"

/* ---- commands for a host that was set up with `raftctl init` or `raftctl join` ---- */

void advise_host_command(struct diagnosis *d, struct shell_line command, const char *remark)
{
	host_add_data_dir(&command, &d->facts->host);
	report_step(d->report, STEP_FIX, command);
	if (remark != NULL)
		report_remark(d->report, "%s", remark);
}

void advise_installing(struct diagnosis *d)
{
	report_explained(d->report, STEP_FIX,
	                 SHELL_LITERAL("apt install ./raftd_*.deb ./raftfs_*.deb"),
	                 "installs the newer packages. If you installed raftfs from an archive, "
	                 "run ./install.sh from the newer archive instead");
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

void advise_token(struct diagnosis *d, enum step_role role)
{
	ADVISE(d, STEP_GET_TOKEN, .on.name = ADVICE_WORKING_HOST, .role = role);
}

/* Returns the role of a host that replaces the server `id`. The replacement of a standby must not become a voter. */
static enum step_role role_like(const struct diagnosis *d, raft_id id)
{
	return d->survey != NULL && standbys_include(d->survey, id) ? AS_STANDBY : AS_SERVER;
}

static struct shell_line token_like(const char *name)
{
	if (name[0] == '-')
		return SHELL_LINE("raftctl", "token", shell_format("--like=%s", name).text);
	return SHELL_LINE("raftctl", "token", "--like", name);
}

/* Advise creating a join token that gives this host its current role and groups. `is_listed` says whether the cluster
 * still lists the host's old certificate. If it does, `raftctl token --like` can copy the role and the groups from that
 * certificate. */
static void advise_same_token(struct diagnosis *d, bool is_listed)
{
	const struct facts *f = d->facts;
	const bool knows_groups = f->rights != NULL || f->role >= CERT_ADMIN;

	if (f->host.is_witness || host_has_node(&f->host)) {
		advise_token(d, f->host.is_witness ? AS_WITNESS : role_like(d, f->host.id));
	} else if (is_listed) {
		report_elsewhere(d->report, STEP_FIX, token_like(f->host.name),
		                 ADVICE_ON_WORKING_HOST);
		report_remark(d->report, "prints ADDRESS and TOKEN");
		report_elsewhere(d->report, STEP_FIX,
		                 SHELL_LINE("raftctl", "cert", "revoke",
		                            shell_before_name(f->host.name), f->host.name),
		                 ADVICE_ON_WORKING_HOST);
	} else {
		report_elsewhere(d->report, STEP_FIX,
		                 with_same_role(SHELL_LINE("raftctl", "token"), f),
		                 ADVICE_ON_WORKING_HOST);
		report_remark(d->report, "prints ADDRESS and TOKEN%s",
		              knows_groups ? ""
		                           : ". Add --group for each group that this host was in");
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
		if (access_id_is_cert(rule->subject))
			report_elsewhere(d->report, STEP_FIX,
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

	if (h->is_witness)
		ADVISE(d, STEP_ADD_SECOND_SERVER);
	ADVISE(d, STEP_LEAVE, .is_forced = force);
	/* `raftctl join --replace` removes the host's old node, but a witness is not allowed to remove nodes. So advise
	 * removing the old node from another host. */
	if (replaces && h->is_witness)
		ADVISE(d, STEP_REMOVE_MEMBER, .on.name = ADVICE_WORKING_HOST, .node = h->id);
	advise_same_token(d, replaces);
	ADVISE(d, STEP_JOIN_AGAIN, .node = replaces && !h->is_witness ? h->id : 0);
	advise_same_rules(d);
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
	report_explained(d->report, STEP_FIX, report_on_cluster(d->report, command),
	                 "raises the quota, and needs the admin role. Alternatively, delete files "
	                 "to get below the quota");
}

void advise_new_service(struct diagnosis *d)
{
	report_explained(d->report, STEP_FIX, SHELL_LITERAL("raftctl cert create --help"),
	                 "shows how to create a new certificate. Create it with the options %s",
	                 with_same_role((struct shell_line){0}, d->facts).text);
}

/* ---- commands that only show information ---- */

void advise_doctor(struct diagnosis *d, const char *when)
{
	ADVISE(d, STEP_DOCTOR_AGAIN);
	report_remark(d->report, "%s", when);
}

void advise_doctor_on(struct diagnosis *d, const struct survey_node *n)
{
	ADVISE(d, STEP_DOCTOR_THERE, .on = step_host_of(&n->at), .must_start = !n->reachable);
}

void advise_doctor_elsewhere(struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++)
		if (facts_own_node(d->facts, d->sorted[i]->at.id) == NULL)
			advise_doctor_on(d, d->sorted[i]);
}

void advise_opening_port(struct diagnosis *d, const struct survey_node *n)
{
	ADVISE(d, STEP_OPEN_PORT, .on = step_host_of(&n->at), .port = n->at.port);
}

void advise_if_running(struct diagnosis *d, const struct survey_node *n)
{
	if (n->reachable || n->hidden || n->err.code == RFS_EIDENTITY ||
	    n->err.code == RFS_EVERSION || facts_own_node(d->facts, n->at.id) != NULL)
		return;
	ONLY_IF(d->report, IF_NODE_RUNS, .node = n->at.id, .host = n->at.host);
	advise_opening_port(d, n);
}

void advise_if_any_running(struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++)
		advise_if_running(d, d->sorted[i]);
}

void advise_sudo(struct diagnosis *d, const char *cluster_file)
{
	report_step(d->report, STEP_FIX,
	            SHELL_LINE("sudo", "raftctl", "doctor", "--cluster", cluster_file));
}

void advise_log(struct diagnosis *d, const struct unit_facts *unit, const char *program)
{
	if (d->facts->has_services && unit->name[0] != '\0')
		report_step(d->report, STEP_EXAMINE,
		            SHELL_LINE("journalctl", "-n", "30", "-u", unit->name));
	else if (d->facts->has_record)
		report_task(d->report, STEP_EXAMINE,
		            "read the output of the raftctl command that was started "
		            "with --foreground");
	else
		report_task(d->report, STEP_EXAMINE, "read the output of %s", program);
}

/* ---- commands for a node ---- */

void advise_node_start(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_services || !d->facts->has_record)
		ADVISE(d, STEP_RESTART_NODE, .node = node->at.id);
}

void advise_node_restart(struct diagnosis *d, const struct node_facts *node)
{
	if (!d->facts->has_services && node->lock.pid > 0) {
		report_explained(
		        d->report, STEP_FIX,
		        SHELL_LINE("kill", "-KILL", shell_number((uint64_t)node->lock.pid).text),
		        "kills the node");
		if (d->facts->has_record)
			report_remark(d->report, "a new raftd starts automatically");
	}
	advise_node_start(d, node);
}

void advise_node_stop(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_services || d->facts->has_record || node->lock.is_held)
		ADVISE(d, STEP_STOP_NODE, .node = node->at.id);
}

void advise_node_resume(struct diagnosis *d, const struct node_facts *node)
{
	if (d->facts->has_record && !d->facts->has_services)
		ADVISE(d, STEP_REPEAT_SETUP);
	else
		advise_node_start(d, node);
}

bool advice_has_two_servers(const struct diagnosis *d)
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
	if (!advice_has_two_servers(d) && (node->at.is_witness || d->facts->host.is_witness))
		ADVISE(d, STEP_ADD_SECOND_SERVER);
}

void advise_rebuild(struct diagnosis *d, const struct node_facts *node)
{
	const struct facts *f = d->facts;

	advise_before_adding(d, node);
	if (!f->has_record)
		advise_node_stop(d, node);
	ADVISE(d, STEP_REBUILD, .node = node->at.id);
	if (!f->has_record && f->has_services)
		advise_node_start(d, node);
}

void advise_replacing_host(struct diagnosis *d, raft_id lost)
{
	const struct wire_member *m = survey_member_of(view_members(d->survey), lost);

	if (!facts_is_managed(d->facts)) {
		report_explained(d->report, STEP_EXAMINE, SHELL_LITERAL("raftctl member --help"),
		                 "shows how to add a new node");
		ADVISE(d, STEP_REMOVE_MEMBER, .node = lost);
	} else if (m != NULL && m->is_witness) {
		ADVISE(d, STEP_REMOVE_MEMBER, .node = lost);
		if (!advice_has_two_servers(d))
			ADVISE(d, STEP_ADD_SECOND_SERVER);
		advise_token(d, AS_WITNESS);
		ADVISE(d, STEP_JOIN_NEW_HOST, .on.name = "the new host");
	} else {
		advise_token(d, role_like(d, lost));
		ADVISE(d, STEP_JOIN_NEW_HOST, .on.name = "the new host", .node = lost);
	}
}

void advise_adding_hosts(struct diagnosis *d)
{
	if ((d->facts->n_nodes == 0 || d->facts->host.is_witness) && facts_is_managed(d->facts))
		advise_token(d, AS_SERVER);
	else if (d->facts->has_record)
		ADVISE(d, STEP_GET_TOKEN_HERE);
	else
		report_explained(d->report, STEP_EXAMINE, SHELL_LITERAL("raftctl member --help"),
		                 "shows how to add new nodes");
}

void advise_recover(struct diagnosis *d, const struct node_facts *node, const struct node_ids *kept)
{
	const struct survey_node *own = facts_answer_of(d->facts, node->at.id);
	const struct newest_backup *backup = &d->facts->newest_backup;
	const bool has_newer_backup = own != NULL && backup->index > own->status.last;

	advise_node_stop(d, node);
	ADVISE(d, STEP_RECOVER, .node = node->at.id, .nodes = *kept, .is_forced = has_newer_backup);
	advise_node_resume(d, node);
	if (!has_newer_backup)
		return;
	report_explained(
	        d->report, STEP_FIX,
	        report_on_cluster(d->report,
	                          SHELL_LINE("raftctl", "merge", shell_path(backup->path).text,
	                                     "--after", shell_number(own->status.applied).text)),
	        "this backup is newer than the node. Merge it before later backups displace it");
}

void advise_freeing_id(struct diagnosis *d)
{
	ADVISE(d, STEP_FREE_ID, .node = d->facts->host.id);
}

enum step_role advice_role_of(enum split_role role)
{
	if (role == SPLIT_WITNESS)
		return AS_WITNESS;
	return role == SPLIT_STANDBY ? AS_STANDBY : AS_SERVER;
}

enum step_role advice_role_to_rejoin(const struct facts *f)
{
	const enum split_role recorded = f->n_nodes > 0 ? f->nodes[0].fence.role : SPLIT_NO_ROLE;

	if (f->host.is_witness)
		return AS_WITNESS;
	return advice_role_of(f->has_new_keys || recorded == SPLIT_NO_ROLE ? f->node_role
	                                                                   : recorded);
}

void advise_rejoining(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;

	if (h->foreground && !d->facts->is_supervised) {
		ADVISE(d, STEP_REPEAT_SETUP);
		report_task(d->report, STEP_FIX,
		            "leave the previous command running, even though it cannot "
		            "mount the directory");
	}
	if (d->facts->n_nodes > 0 && d->facts->nodes[0].lacks_address)
		advise_host_command(
		        d, SHELL_LITERAL("raftctl move"),
		        "gives the node the new address of this host. It is expected that no "
		        "other node responds");
	if (h->is_witness)
		ADVISE(d, STEP_ADD_SECOND_SERVER);
	if (host_has_node(h))
		advise_token(d, advice_role_to_rejoin(d->facts));
	else
		advise_same_token(d, false);
	ADVISE(d, STEP_REJOIN);
	advise_same_rules(d);
}

void advise_restore(struct diagnosis *d)
{
	if (!d->facts->has_record) {
		report_explained(d->report, STEP_FIX, SHELL_LITERAL("raftctl restore --help"),
		                 "shows how to restore a backup");
		return;
	}
	ADVISE(d, STEP_LEAVE, .is_forced = true);
	ADVISE(d, STEP_RESTORE);
	advise_adding_hosts(d);
}
