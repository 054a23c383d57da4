/* Executes the command lines that doctor advises. Each handler gets the `line`, and the node `v` on whose host the line
 * is run. The run fails if doctor advises a command that has no handler in the table commands[]. */
#include <stdlib.h>
#include "../../src/raft/conf.h"
#include "../../src/client/health/view.h"
#include "../../src/replica/replica_priv.h"
#include "admin_visit.h"
#include "host.h"
#include "moves.h"
#include "splits.h"

static bool type_doctor(struct visit *w, struct sim_node *v, const char *line)
{
	if (admin_host_of(v)->state == MACHINE_OFF && strstr(line, "start it") != NULL) {
		admin_start_node(v);
		w->has_acted = true;
	}
	w->referrals |= v != w->on ? 1u << v->at : 0;
	return true;
}

/* Schedule a run of doctor on the host of `v`, and switch that host on if it is off. If the host is outside the
 * cluster, for example because its `raftctl join` failed, first try to join it again. */
void visit_host(struct visit *w, struct sim_node *v)
{
	if (admin_host_of(v)->state == MACHINE_BLANK && !node_is_witness(v) &&
	    EXCUSED(ADMIN_HELPS_UNASKED))
		w->has_acted |= admin_join(v, false);
	if (admin_host_of(v)->state != MACHINE_OFF || EXCUSED(ADMIN_STARTS_HOSTS_UNASKED))
		(void)type_doctor(w, v, "start it");
}

/* Schedule a run of doctor on each host that the finding names. The node ids come from the finding and not from `line`,
 * because all simulated addresses have the same host name. */
static bool visit_named_hosts(struct visit *w, struct sim_node *v, const char *line)
{
	if ((visit_find_all_named(w) >> v->at & 1) != 0 && !v->up &&
	    strstr(line, "the node on that host must be running") != NULL) {
		admin_start_node(v);
		w->has_acted = true;
	}
	FOR_EACH_NODE (v->sim, named)
		if ((visit_find_all_named(w) >> named->at & 1) != 0)
			visit_host(w, named);
	return true;
}

/* Handle a step that needs a working cluster: creating a token, or reaching the leader of the other side. If there is
 * no leader, schedule a run of doctor on the other hosts. */
static bool find_working_host(struct visit *w, struct sim_node *v, const char *line)
{
	w->has_standby_token = strstr(line, "--role standby") != NULL;
	if (begins_with(line, "# make sure"))
		admin_host_of(v)->cuts = 0;
	FOR_EACH_NODE (v->sim, other)
		if (has_no_leader(w) && EXCUSED(ADMIN_STARTS_HOSTS_UNASKED))
			visit_host(w, other);
	return true;
}

static bool update_cluster_file(struct visit *w, struct sim_node *v, const char *line)
{
	(void)line;
	FOR_EACH_NODE (v->sim, other) {
		if (strcmp(moves_listed_address(v, other->at), node_address(other)) == 0)
			continue;
		moves_update_file(v);
		admin_stop_node(v);
		admin_start_node(v);
		w->has_acted = true;
	}
	return true;
}

static bool run_client(struct visit *w, struct sim_node *v, const char *line)
{
	struct sim_host *h = v->sim->admin->raftctl;

	host_boot(h, &(struct client_opts){0});
	admin_wait(v->sim, strtoull(line + strlen("timeout "), NULL, 10) * 1000000);
	host_switch_off(h);
	w->has_acted = true;
	return true;
}

/* Run `raftctl rejoin` instead of the remaining steps of the advice. Returns false, so that the caller skips those
 * steps. */
static bool rejoin_instead(struct visit *w, struct sim_node *v, const char *line)
{
	(void)find_working_host(w, v, line);
	if (strstr(line, "member remove") != NULL && !has_no_leader(w) &&
	    raft_conf_is_member(&admin_find_leader(v->sim)->conf_now, v->id))
		(void)admin_remove(admin_find_leader(v->sim), v);
	if (!admin_rejoin(v) && !EXCUSED(ADVICE_MAY_FAIL))
		sim_fail(v->sim, "the advised rejoin fails");
	w->has_acted = true;
	return false;
}

static bool rejoin_if_awaited(struct visit *w, struct sim_node *v, const char *line)
{
	const struct sim_node *leader = admin_find_leader(v->sim);

	return leader == NULL ||
	       !split_awaits_node(ledger_record(leader->replica->ledger), v->id) ||
	       rejoin_instead(w, v, line);
}

static bool rejoin_if_winner_is_gone(struct visit *w, struct sim_node *v, const char *line)
{
	const struct sim_node *leader = admin_find_leader(v->sim);

	if (leader != NULL && split_last_epoch(ledger_record(leader->replica->ledger)).founder ==
	                              splits_read_fence(v).founder)
		return true;
	return rejoin_instead(w, v, line);
}

static bool open_firewall(struct visit *w, struct sim_node *v, const char *line)
{
	const bool is_incoming = strstr(line, "on the path") != NULL;

	if (visit_find_named(v->sim, line, "host of node ") != NULL)
		v = visit_find_named(v->sim, line, "host of node ");
	FOR_EACH_NODE (v->sim, other) {
		struct admin_host *from = admin_host_of(is_incoming ? other : v);
		const unsigned bit = 1u << (is_incoming ? v : other)->at;

		w->has_acted |= (from->cuts & bit) != 0;
		from->cuts &= ~bit;
	}
	return true;
}

static bool lower_mtu(struct visit *w, struct sim_node *v, const char *line)
{
	const struct sim_node *to = visit_find_named(v->sim, w->finding, "node ");

	(void)line;
	admin_host_of(v)->cuts &= ~(1u << to->at);
	admin_host_of(to)->cuts &= ~(1u << v->at);
	w->has_acted = true;
	return true;
}

static bool mend_disk(struct visit *w, struct sim_node *v, const char *line)
{
	if (begins_with(line, "df ")) {
		disk_empty(v);
	} else if ((v->hung_until > v->sim->now_us || v->disk_dead) &&
	           EXCUSED(RESTART_MENDS_DISK)) {
		admin_stop_node(v);
		admin_start_node(v);
	}
	w->has_acted = true;
	return true;
}

static bool type_systemctl(struct visit *w, struct sim_node *v, const char *line)
{
	if (!begins_with(line, "systemctl start"))
		admin_stop_node(v);
	if (!begins_with(line, "systemctl stop"))
		admin_start_node(v);
	else if (v == w->on)
		/* Start the node again after the last step, in case a failed command has left it stopped. */
		w->stopped |= 1u << v->at;
	w->has_acted = true;
	return true;
}

static bool stop_for_now(struct visit *w, struct sim_node *v, const char *line)
{
	w->stopped |=
	        visit_find_listed(line, "# stop nodes ") | visit_find_listed(line, "# stop node ");
	FOR_EACH_NODE (v->sim, other)
		if ((w->stopped >> other->at & 1) != 0)
			admin_stop_node(other);
	return true;
}

/* Returns a machine outside the cluster that can join as a new server or, with `is_witness`, as a new witness. Returns
 * NULL if there is none. */
struct sim_node *visit_find_spare_machine(struct sim *s, bool is_witness)
{
	FOR_EACH_NODE (s, v)
		if (admin_host_of(v)->state >= MACHINE_LOST && admin_is_expelled(v) &&
		    node_is_witness(v) == is_witness)
			return v;
	return NULL;
}

bool visit_has_two_voters(struct sim *s)
{
	return admin_find_leader(s) != NULL &&
	       raft_get_conf(admin_find_leader(s)->raft)->n_voters >= 2;
}

static bool has_two_servers(struct sim *s)
{
	const struct sim_node *leader = admin_find_leader(s);

	return leader != NULL &&
	       leader->conf_now.n_voters >=
	               2u + raft_conf_is_voter(&leader->conf_now,
	                                       raft_conf_witness(&leader->conf_now));
}

/* If the cluster has fewer than two voting servers, promote a standby. This is needed after a takeover, when all other
 * servers may have rejoined as standbys. */
void visit_promote_second_server(struct sim *s)
{
	struct sim_node *leader = admin_find_leader(s);

	FOR_EACH_NODE (s, v)
		if (leader != NULL && !has_two_servers(s) && v->up &&
		    raft_conf_is_standby(&leader->conf_now, v->id) && EXCUSED(ADMIN_HELPS_UNASKED))
			(void)admin_request(leader, &(struct wire_admin){.kind = WIRE_ADMIN_PROMOTE,
			                                                 .member = v->id});
}

static void switch_on_removed_servers(struct sim *s)
{
	FOR_EACH_NODE (s, v)
		if (admin_host_of(v)->state == MACHINE_OFF && !node_is_witness(v) &&
		    admin_is_expelled(v))
			admin_start_node(v);
}

static bool add_second_server(struct visit *w, struct sim_node *v, const char *line)
{
	struct sim_node *spare;

	(void)find_working_host(w, v, line);
	spare = visit_find_spare_machine(v->sim, false);
	visit_promote_second_server(v->sim);
	/* No machine can join as a server. A machine that `raftctl recover` removed from the members could, but it must
	 * run `raftctl leave` first. Doctor advises that only on the machine itself, so run doctor on all hosts. */
	if (spare == NULL && EXCUSED(ADMIN_HELPS_UNASKED)) {
		switch_on_removed_servers(v->sim);
		w->referrals = (1u << v->sim->plan.nodes) - 1;
	}
	if (!has_two_servers(v->sim) && spare != NULL && admin_join(spare, false))
		admin_wait(v->sim, PAUSE_US);
	return has_two_servers(v->sim);
}

static bool type_join(struct visit *w, struct sim_node *v, const char *line)
{
	struct sim_node *replaced = visit_find_named(v->sim, line, "--replace ");

	if (replaced != NULL)
		return admin_remove(w->on, replaced) && admin_join(replaced, w->has_standby_token);
	return admin_join(w->removed != NULL ? w->removed : v, w->has_standby_token);
}

/* Check that doctor advises recovering the node with the newest log. Otherwise a later merge would restore the newer
 * changes, but perhaps only as conflicts. */
static void check_newest_is_recovered(const struct sim_node *v)
{
	const struct survey *answers = &v->sim->admin->survey;
	const struct wire_status *own = &survey_answer_of(answers, v->id)->status;

	for (const struct survey_node *n = answers->nodes; n < answers->nodes + answers->n; n++) {
		const struct wire_member *m = survey_member_of(view_members(answers), n->at.id);
		const struct wire_status *st = &n->status;

		if (m != NULL && !m->learner && !st->is_witness && !st->is_damaged &&
		    !st->is_diverged &&
		    raft_pos_is_older((struct raft_pos){own->last, own->last_term},
		                      (struct raft_pos){st->last, st->last_term}))
			sim_fail(v->sim,
			         "the advice recovers node %u, although node %llu has a newer log",
			         v->at + 1, ull(n->at.id));
	}
}

static bool type_raftctl(struct visit *w, struct sim_node *v, const char *line)
{
	w->has_acted = true;
	if (strstr(line, "unless that side lists the node in this command") != NULL)
		return has_no_leader(w) || admin_remove(admin_find_leader(v->sim), v);
	if (begins_with(line, "raftctl takeover"))
		return admin_take_over(v);
	if (begins_with(line, "raftctl rejoin"))
		return admin_rejoin(w->unaware != NULL ? w->unaware : v);
	if (begins_with(line, "raftctl merge /"))
		return admin_merge(
		        v, splits_find_backup(v, line)->store,
		        strtoull(strstr(line, "--after ") + strlen("--after "), NULL, 10));
	if (begins_with(line, "raftctl split close"))
		return admin_close_split(v, visit_find_all_named(w),
		                         strstr(line, "--discard") != NULL);
	if (begins_with(line, "raftctl rebuild") || strstr(line, " --rebuild") != NULL ||
	    strstr(line, "then add the node") != NULL)
		return admin_rebuild(v);
	if (begins_with(line, "raftctl recover") && w->condition != NULL &&
	    begins_with(w->condition, "the data of those nodes"))
		check_newest_is_recovered(v);
	if (begins_with(line, "raftctl recover"))
		return admin_recover(v, visit_find_listed(line, "--keep "));
	if (begins_with(line, "raftctl leave"))
		return admin_leave(v, strstr(line, "--force") != NULL);
	if (begins_with(line, "raftctl join"))
		return type_join(w, v, line);
	w->removed = visit_find_named(v->sim, line, "raftctl member remove ");
	if (w->removed == NULL)
		sim_fail(v->sim, "the administrator cannot type: %s", line);
	return admin_remove(v, w->removed);
}

static const struct command {
	const char *beginning;
	/* Executes the command, and returns false if it fails. NULL for commands that do not change the cluster; those
	 * are skipped. */
	bool (*type)(struct visit *w, struct sim_node *v, const char *line);
} commands[] = {
        {"raftctl doctor  # on node", visit_named_hosts},
        {"raftctl doctor  # on the host of node", visit_named_hosts},
        {"raftctl doctor", type_doctor},
        {"timeout 10 raftctl watch", run_client},
        {"# if the side of node", rejoin_if_winner_is_gone},
        {"# if 'raftctl split' on a working host", rejoin_if_awaited},
        {"nft list ruleset", open_firewall},
        {"# allow outgoing connections", open_firewall},
        {"ip link ", lower_mtu},
        {"df ", mend_disk},
        {"dmesg ", mend_disk},
        {"systemctl ", type_systemctl},
        {"# stop ", stop_for_now},
        {"# a witness needs two servers", add_second_server},
        {"# make sure that the node on this host can reach", find_working_host},
        {"# if the nodes of the winning side have new addresses", update_cluster_file},
        {"raftctl token", find_working_host},
        {"# read the log of the leader", NULL},
        {"# let the nodes of the two sides reach", NULL},
        {"# choose the side to keep", NULL},
        {"raftctl merge BACKUP", NULL},
        {"# /node.* will then contain", NULL},
        {"raftctl member --help", NULL},
        {"raftctl backup ", NULL},
        {"raftctl extract ", NULL},
        {"raftctl cert list", NULL},
        {"journalctl ", NULL},
        {"ping ", NULL},
        {"vmstat ", NULL},
        {"mkdir ", NULL},
        {"diff ", NULL},
        {"ls ", NULL},
        {"rm -rf /node.sides", NULL},
        {"", type_raftctl},
};

bool visit_type_line(struct visit *w, const char *line)
{
	struct sim_node *elsewhere = visit_find_named(w->on->sim, line, "# on host");
	const struct command *c = commands;

	while (!begins_with(line, c->beginning))
		c++;
	sim_trace(w->on->sim, "  $ %s", line);
	if (c->type == NULL || c->type(w, elsewhere != NULL ? elsewhere : w->on, line))
		return true;
	if (c->type == type_raftctl && !EXCUSED(ADVICE_MAY_FAIL))
		sim_fail(w->on->sim, "the advised command fails: %s", line);
	return false;
}
