/* Checks whether this host is set up, and whether it still belongs to its cluster. If one of these checks finds a
 * problem, all later checks are skipped. */
#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "../../client/health/splits.h"
#include "advice.h"

/* `raftctl recover` raises the term by this much (RAFT_RECOVERY_TERM_STEP), so such a high term shows that a cluster
 * was recovered. */
#define RECOVER_TERM_STEP 1000000u

/* ---- host.json and the cluster file ---- */

static void advise_user(struct diagnosis *d, const char *cluster_file)
{
	advise_sudo(d, cluster_file);
	report_task(d->report, STEP_FIX, CONNECTION_CERT_ADVICE);
}

static void report_unreadable_record(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	report_add(d->report, FINDING_PROBLEM, "%s", f->record_err.msg);
	if (f->record_err.code == -EACCES && f->user != 0)
		advise_user(d, f->record_dir);
	else
		report_step(d->report, STEP_EXAMINE,
		            SHELL_LINE("ls", "-l",
		                       shell_format("%s/" HOST_RECORD_FILE,
		                                    shell_path(f->record_dir).text)
		                               .text));
}

static void report_unfinished_command(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;

	report_add(d->report, FINDING_PROBLEM, "'%s' was interrupted",
	           h->state == HOST_UNFINISHED ? host_origin_command(h).text : "raftctl leave");
	if (h->state == HOST_UNFINISHED && d->facts->is_revoked)
		advise_joining_again(d, false, false);
	else if (h->state == HOST_UNFINISHED)
		ADVISE(d, STEP_REPEAT_SETUP);
	else
		ADVISE(d, STEP_LEAVE);
}

static void report_unfinished_rejoin(struct diagnosis *d)
{
	report_add(d->report, FINDING_PROBLEM, "'raftctl rejoin' has not finished");
	advise_rejoining(d);
}

static void report_lost_keys(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	if (f->lacks_key)
		report_add(d->report, FINDING_PROBLEM, "%s no longer contains the key of this host",
		           f->host.data_dir);
	else
		report_add(d->report, FINDING_PROBLEM, "%s", f->config_err.msg);
	report_explained(d->report, STEP_EXAMINE, SHELL_LINE("ls", "-lR", f->host.data_dir),
	                 "if the disk for this directory is not mounted, mount it");
	ONLY_IF(d->report, IF_KEYS_ARE_LOST);
	advise_joining_again(d, true, true);
	if (host_has_node(&f->host)) {
		ONLY_IF(d->report, IF_ALL_DATA_IS_LOST);
		advise_restore(d);
	}
}

static void report_lost_settings(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	report_add(
	        d->report, FINDING_PROBLEM,
	        "this host has lost its settings, but %s still has the key%s of %s in cluster %s",
	        f->host.data_dir, host_has_node(&f->host) ? " and the node" : "", f->host.name,
	        f->host.cluster);
	advise_host_command(d, SHELL_LITERAL("raftctl reconfigure"),
	                    f->loss == HOST_LOST_FILES
	                            ? "keeps the data"
	                            : "keeps the data. If the host was set up with --mount, "
	                              "--api-port or --metrics, add them");
	if (f->host.foreground && !f->is_supervised)
		ADVISE(d, STEP_REPEAT_SETUP);
}

static void report_bad_cluster_file(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM, "%s", f->config_err.msg);
	if (f->config_path[0] != '\0' && f->config_err.code == -EACCES) {
		advise_user(d, f->config_path);
	} else if (f->config_path[0] != '\0') {
		report_step(r, STEP_FIX, SHELL_LINE("editor", shell_path(f->config_path).text));
	} else if (f->has_record) {
		report_explained(r, STEP_FIX,
		                 SHELL_LINE("editor", shell_format("%s/" HOST_CLUSTER_FILE,
		                                                   shell_path(f->record_dir).text)
		                                              .text),
		                 "copy the file from another host. The node id of this host is "
		                 "%llu, where 0 means none, and its address is '%s'",
		                 ull(f->host.id), f->host.address);
	} else if (f->user != 0) {
		report_explained(r, STEP_FIX, SHELL_LITERAL("raftctl doctor --cluster FILE"),
		                 CONNECTION_CERT_ADVICE);
	} else {
		report_explained(r, STEP_FIX, SHELL_LITERAL("raftctl doctor --cluster FILE"),
		                 "or use --data-dir DIR. If a cluster file that you wrote is lost, "
		                 "copy it from another host");
		report_remark(r, "to set up a new host, use raftctl init or raftctl join");
	}
}

static void report_no_host(struct diagnosis *d)
{
	const char *dir = d->facts->config_path;

	report_add(d->report, FINDING_PROBLEM,
	           "this host is not set up: %s has no " HOST_CLUSTER_FILE, d->facts->config_path);
	report_explained(d->report, STEP_FIX,
	                 SHELL_LINE("raftctl", "join", "ADDRESS", "TOKEN", "--data-dir", dir),
	                 "'raftctl token' on a host of the cluster prints ADDRESS and TOKEN. "
	                 "Without systemd, add --foreground");
	ONLY_IF(d->report, IF_FIRST_HOST);
	report_explained(d->report, STEP_FIX, SHELL_LINE("raftctl", "init", "--data-dir", dir),
	                 "run this instead of the command above");
}

void diagnose_config(struct diagnosis *d)
{
	const struct facts *f = d->facts;

	if (f->loss != HOST_LOST_NOTHING)
		report_lost_settings(d);
	else if (f->record_err.code != 0)
		report_unreadable_record(d);
	else if (f->has_record && f->host.state != HOST_READY)
		report_unfinished_command(d);
	else if (f->is_rejoining)
		report_unfinished_rejoin(d);
	else if (f->lacks_key || f->has_damaged_roster)
		report_lost_keys(d);
	else if (f->config_err.code == -EISDIR && !f->has_record)
		report_no_host(d);
	else if (f->config_err.code != 0)
		report_bad_cluster_file(d);
	else if (f->config_path[0] == '\0')
		report_add(d->report, FINDING_SKIPPED, "there is no cluster file");
	else
		report_add(d->report, FINDING_OK, "%s is valid; the cluster is named %s",
		           f->config_path, f->cfg.name);
	d->explains_all = d->report->n_problems > 0;
}

/* ---- clones: copies of a machine that run with the same node id ---- */

static void advise_fresh_host(struct diagnosis *d)
{
	const struct host *h = &d->facts->host;
	struct shell_line join = SHELL_LITERAL("raftctl join ADDRESS TOKEN --name NAME");

	ADVISE(d, STEP_LEAVE, .is_clone = true);
	ONLY_IF(d->report, IF_CLONE_JOINS);
	advise_token(d, AS_SERVER);
	SHELL_ADD(&join, h->foreground ? "--foreground" : NULL);
	if (strcmp(h->mount, HOST_DEFAULT_MOUNT) != 0)
		SHELL_ADD(&join, "--mount", h->mount);
	advise_host_command(d, join, "choose a NAME that no other host uses");
}

static void report_own_clone(struct diagnosis *d, const struct node_facts *node)
{
	const struct facts *f = d->facts;
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM, "this host is a clone: another machine %s node %llu",
	           f->has_original ? "is running" : "has responded as", ull(node->at.id));
	if (f->has_record) {
		advise_fresh_host(d);
	} else {
		report_task(r, STEP_FIX, "stop the raftd process of node %llu on this host",
		            ull(node->at.id));
		report_explained(
		        r, STEP_FIX,
		        SHELL_LINE("mv", shell_path(node->data_dir).text,
		                   shell_format("%s.clone", shell_path(node->data_dir).text).text),
		        "moves the cloned data aside. The original machine still has the data");
	}
	ONLY_IF(r, IF_CLONE_REPLACES_ORIGINAL);
	if (f->has_record)
		advise_host_command(d, SHELL_LITERAL("raftctl move"),
		                    "run this instead of the commands above");
	else
		report_task(r, STEP_FIX, "instead of the commands above, restart the node");
	d->explains_all = true;
}

/* Advise running `raftctl leave --clone` on the machine at `at`, which is a clone of the host of node `id`. The command
 * needs the clone's --data-dir, which is the same as the original's. So doctor can fill it in only if it runs on the
 * original. */
static void advise_on_clone(struct diagnosis *d, raft_id id, const char *at)
{
	const struct facts *f = d->facts;
	const bool is_original = f->has_record && f->host.id == id;
	struct shell_line leave = SHELL_LITERAL("raftctl leave --clone");

	if (!is_original && !facts_is_managed(f)) {
		ADVISE(d, STEP_DOCTOR_THERE, .on.name = at);
		return;
	}
	if (is_original)
		host_add_data_dir(&leave, &f->host);
	report_elsewhere(d->report, STEP_FIX, leave, "on %s, and not on the original", at);
	report_remark(d->report, "%s%s",
	              leave_describe((struct leave_facts){.state = HOST_READY, .is_clone = true}),
	              is_original ? "" : ". Add --data-dir if the original uses that option");
}

static void check_clones(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct wire_status *st = f->survey != NULL ? survey_membership(f->survey) : NULL;

	for (const struct node_facts *node = f->nodes; node < f->nodes + f->n_nodes; node++)
		if (f->has_original || node->lock.failure.code == -ENOTUNIQ)
			report_own_clone(d, node);
	for (size_t i = 0; st != NULL && i < st->n_members && !d->explains_all; i++) {
		const char *at = status_find_clone(f->survey, st->members[i].id);

		if (at == NULL)
			continue;
		report_add(d->report, FINDING_WARNING,
		           "a clone of node %llu is running on %s. It does not take part in the "
		           "cluster",
		           ull(st->members[i].id), at);
		advise_on_clone(d, st->members[i].id, at);
	}
}

/* ---- membership ---- */

/* Whether the nodes of other hosts accept or refuse this host's certificate. */
struct reception {
	bool is_accepted;
	const struct survey_node *refusing; /* a node that refuses the certificate, or NULL */
};

static struct reception find_reception(const struct facts *f)
{
	struct reception found = {0};

	for (size_t i = 0; f->survey != NULL && i < f->survey->n; i++) {
		const struct survey_node *n = &f->survey->nodes[i];

		/* Skip this host's own nodes. Also skip nodes that a recovery excluded, because their refusal of this
		 * host means nothing. */
		if (facts_own_node(f, n->at.id) != NULL ||
		    (n->hidden && splits_of_survey(f->survey)->has_record))
			continue;
		found.is_accepted |= n->reachable;
		if (!n->reachable && n->err.code == RFS_EIDENTITY && f->answers_instead[i] == 0)
			found.refusing = n;
	}
	return found;
}

/* If this host's node is suspended or its disk is full, report that first, and return true. A node must be running and
 * able to write in order to record why the cluster refuses it, and which of its changes the other nodes are missing. */
static bool report_unaware_node(struct diagnosis *d)
{
	const struct node_facts *node = d->facts->nodes;

	if (d->facts->n_nodes == 0)
		return false;
	if (node->is_paused)
		diagnose_paused_node(d, node);
	else if (node->disk.code == -ENOSPC || node->disk.code == -EDQUOT ||
	         (node->disk.total_bytes > 0 && node->disk.free_bytes == 0))
		diagnose_disks(d);
	else
		return false;
	return true;
}

static void report_revocation(struct diagnosis *d)
{
	if (!d->facts->has_record) {
		report_add(d->report, FINDING_PROBLEM, "the cluster has revoked this certificate");
		advise_new_service(d);
		return;
	}
	if (report_unaware_node(d))
		return;
	report_add(
	        d->report, FINDING_PROBLEM,
	        "the cluster has removed or replaced this host, or has revoked its certificate%s",
	        host_has_data(&d->facts->host)
	                ? ". If 'raftctl recover' or a takeover excluded this host, its data may "
	                  "contain changes that the cluster does not have"
	                : "");
	if (host_has_data(&d->facts->host))
		report_about(d->report, TOPIC_REVOKED_SERVER, node_ids_of(d->facts->host.id));
	advise_rejoining(d);
}

/* Report that the other nodes refuse this host. That does not prove that the host was removed, because another cluster
 * may now be at their addresses. So the advice to rejoin is conditional. */
static void report_refusal(struct diagnosis *d, const struct survey_node *by)
{
	if (report_unaware_node(d))
		return;
	report_add(d->report, FINDING_PROBLEM, "the other nodes reject this host: %s%s",
	           by->err.msg,
	           host_has_data(&d->facts->host)
	                   ? ". If the cluster continues without it, or was restored "
	                     "from a backup, this host may have newer data"
	                   : "");
	if (d->facts->host.foreground && !d->facts->is_supervised &&
	    host_has_node(&d->facts->host)) {
		ADVISE(d, STEP_REPEAT_SETUP);
		report_task(d->report, STEP_FIX,
		            "while that command is running, run 'raftctl doctor' again");
		return;
	}
	report_elsewhere(d->report, STEP_EXAMINE, SHELL_LITERAL("raftctl cert list"), "on %s",
	                 by->at.host);
	if (!host_has_node(&d->facts->host))
		report_remark(
		        d->report,
		        "if this host is listed, it knows none of the present nodes. Then remove "
		        "it from the list with 'raftctl cert revoke'");
	advise_doctor_elsewhere(d);
	advise_if_any_running(d);
	ONLY_IF(d->report, IF_HOST_IS_NOT_LISTED, .host = d->facts->host.name);
	advise_rejoining(d);
}

/* Report a node that is not a member, although the cluster accepts its certificate. On a host that `raftctl init` or
 * `join` has set up, that can only result from an interrupted `raftctl rebuild`. */
static void report_former_member(struct diagnosis *d, const struct node_facts *node)
{
	report_add(d->report, FINDING_PROBLEM, "node %llu is not a member of the cluster%s",
	           ull(node->at.id), d->facts->has_record ? ": a rebuild was interrupted" : "");
	if (d->facts->has_record) {
		advise_rebuild(d, node);
		return;
	}
	advise_before_adding(d, node);
	ADVISE(d, STEP_ADD_OR_STOP_NODE, .node = node->at.id);
}

/* Detect that `raftctl recover` has excluded node `id`, which has data and still considers itself a member. Returns the
 * leader of the recovered cluster that does not list the node, or NULL. A leader is ignored if its recovery is older
 * than the node's own, because that leader's side will stop serving. */
static const struct survey_node *find_leader_without(const struct facts *f, raft_id id)
{
	const struct survey_node *own = facts_answer_of(f, id);

	if (own == NULL || own->status.last == 0 || survey_member_of(&own->status, id) == NULL)
		return NULL;
	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++)
		if (n->reachable && n->status.leader_id == n->at.id &&
		    n->status.term >= RECOVER_TERM_STEP &&
		    !raft_has_recovery_between(n->status.term, own->status.term) &&
		    survey_member_of(&n->status, id) == NULL)
			return n;
	return NULL;
}

/* Advise running a client for a moment, so that it relays the other side's split report to this node. A node whose
 * address has changed does not receive that report directly, so it has not yet saved its unmerged changes. */
static void advise_carrying_news(struct diagnosis *d)
{
	ADVISE(d, STEP_CARRY_NEWS, .seconds = 10);
	ONLY_IF(d->report, IF_NODE_STILL_SERVES);
}

/* Report a node that `raftctl recover` has excluded, and advise rebuilding it. The other excluded nodes must be stopped
 * first. They may have elected their own leader, and the rebuild would then copy their data instead of the recovered
 * cluster's. */
static void report_left_out_node(struct diagnosis *d, const struct node_facts *node,
                                 const struct survey_node *leader)
{
	const struct survey *s = d->survey;
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM,
	           "node %llu is no longer a member: 'raftctl recover' excluded it, or it was "
	           "removed later. Its data may contain changes that the cluster does not have",
	           ull(node->at.id));
	report_about(r, TOPIC_LEFT_OUT, node_ids_of(node->at.id));
	if (leader->status.split.needs_couriers)
		advise_carrying_news(d);
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && !n->hidden && n->at.id != node->at.id &&
		    survey_member_of(&leader->status, n->at.id) == NULL)
			ADVISE(d, STEP_STOP_EXCLUDED, .on = step_host_of(&n->at));
	advise_rebuild(d, node);
	report_task(r, STEP_EXAMINE, "%s.* will then contain " ADVICE_OLD_DATA, node->data_dir);
}

static void check_nodes_are_members(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct wire_status *members = survey_membership(f->survey);

	for (const struct node_facts *node = f->nodes; node < f->nodes + f->n_nodes; node++)
		if (survey_member_of(members, node->at.id) == NULL)
			report_former_member(d, node);
	if (d->report->n_problems == 0)
		report_add(d->report, FINDING_OK, "the cluster accepts this host");
}

void diagnose_membership(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct reception reception = find_reception(f);
	bool is_stopped = f->has_record && f->host.foreground && !f->is_supervised;
	bool has_moved = f->n_nodes > 0 && f->nodes[0].lacks_address;

	d->explains_all = diagnose_old_cluster(d) || diagnose_fence(d);
	if (d->explains_all)
		return;
	for (const struct node_facts *node = f->nodes; node < f->nodes + f->n_nodes; node++) {
		const struct survey_node *leader = find_leader_without(f, node->at.id);

		if (leader == NULL)
			continue;
		if (!report_unaware_node(d))
			report_left_out_node(d, node, leader);
		d->explains_all = true;
		return;
	}
	check_clones(d);
	d->explains_all = d->explains_all || diagnose_announced_address(d);
	if (d->explains_all)
		return;
	if (f->is_revoked && (!reception.is_accepted || reception.refusing != NULL))
		report_revocation(d);
	else if (f->has_record && reception.refusing != NULL && !reception.is_accepted &&
	         !d->has_quorum && !has_moved)
		report_refusal(d, reception.refusing);
	else if (d->has_quorum && !is_stopped)
		check_nodes_are_members(d);
	d->explains_all = d->report->n_problems > 0;
}
