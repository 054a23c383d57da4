/* Reads the report of `raftctl doctor` as a person would, and types the commands that it advises. The
 * administrator knows only what a person can find out: which hosts are lost for good, and what a firewall
 * or a disk shows when doctor says to look there. The run fails if the report has a command or a condition
 * that the tables in this file lack. */
#include <stdlib.h>
#include <string.h>
#include "../../src/client/health/splits.h"
#include "../../src/client/health/tolerance.h"
#include "../../src/raft/conf.h"
#include "../../src/raftctl/doctor/facts/report.h"
#include "../../src/replica/replica_priv.h"
#include "admin.h"
#include "host.h"
#include "moves.h"
#include "splits.h"
#include "watch.h"

#define VISITS_MAX 80
#define PAUSE_US   2000000u /* how long to wait after a repair before doctor runs again */

/* One run of doctor on one host, and the handling of the first problem that it reports. */
struct visit {
	struct sim_node *on;
	const char *finding, *condition;
	unsigned missing;   /* a mask of the members that did not answer, or have no data */
	unsigned referrals; /* a mask of the hosts on which to run doctor next */
	/* A mask of the nodes that were stopped for the repair, and are started again after it. */
	unsigned stopped;
	/* The node that an earlier `raftctl member remove` has removed. The next `raftctl join` replaces this node. */
	struct sim_node *removed;
	struct sim_node *unaware; /* of the split, so `raftctl rejoin` is meant for its host */
	bool has_standby_token, lacks_quorum;
	bool has_acted, has_chosen_side;
};

/* Returns the node whose id follows `words` in `text`, or NULL. */
static struct sim_node *find_named(struct sim *s, const char *text, const char *words)
{
	const char *at = strstr(text, words);
	const unsigned long id = at != NULL ? strtoul(at + strlen(words), NULL, 10) : 0;

	return id != 0 && id <= s->plan.nodes ? &s->nodes[id - 1] : NULL;
}

/* Returns the nodes of a list such as "4,5" that follows `words` in `text`, as a mask. */
static unsigned find_listed(const char *text, const char *words)
{
	const char *at = strstr(text, words);
	unsigned nodes = 0;

	for (at = at != NULL ? at + strlen(words) : ""; *at == ',' || (*at > '0' && *at <= '9');
	     at++)
		nodes |= *at != ',' ? 1u << (*at - '1') : 0;
	return nodes;
}

/* Returns the nodes that the finding names, as a mask. */
static unsigned find_all_named(const struct visit *w)
{
	unsigned nodes = 0;

	for (const char *at = w->finding; (at = strstr(at, "node ")) != NULL; at++)
		nodes |= find_listed(at, "node ");
	return nodes;
}

/* ---- evaluating the conditions that doctor attaches to its advice ---- */

static bool has_lost_data(const struct sim_node *v)
{
	return admin_host_of(v)->state >= MACHINE_LOST || v->broken || v->lost;
}

static bool are_missing_nodes_lost(struct visit *w)
{
	FOR_EACH_NODE (w->on->sim, v)
		if ((w->missing >> v->at & 1) != 0 && !has_lost_data(v))
			return false;
	return true;
}

static bool is_majority_lost(struct visit *w)
{
	if (!are_missing_nodes_lost(w) || admin_find_leader(w->on->sim) != NULL)
		return false;
	admin_accept_loss(w->on->sim, ~0u);
	return true;
}

static bool is_named_host_lost(struct visit *w)
{
	return admin_host_of(find_named(w->on->sim, w->finding, "node "))->state == MACHINE_LOST;
}

static bool does_named_node_run(struct visit *w)
{
	return find_named(w->on->sim, w->condition, "host")->up;
}

static bool choose_side(struct visit *w, unsigned nodes)
{
	if (w->has_chosen_side || rng_permille(&w->on->sim->admin->rng, 300))
		return false;
	admin_accept_loss(w->on->sim, nodes);
	w->on->sim->totals.diverged++;
	w->has_chosen_side = true;
	return true;
}

static bool chooses_other_side(struct visit *w)
{
	return choose_side(w, ~(1u << w->on->at));
}

static bool chooses_own_side(struct visit *w)
{
	return choose_side(w, 1u << w->on->at);
}

static bool chooses_own_side_after_loss(struct visit *w)
{
	return are_missing_nodes_lost(w) && chooses_own_side(w);
}

static bool has_no_leader(struct visit *w)
{
	return admin_find_leader(w->on->sim) == NULL;
}

static bool chooses_own_side_at_last(struct visit *w)
{
	admin_wait(w->on->sim, ADMIN_SETTLE_US);
	return has_no_leader(w) && chooses_own_side(w);
}

static bool is_expelled(struct visit *w)
{
	return admin_is_expelled(w->on);
}

static bool has_found_nothing(struct visit *w)
{
	return !w->has_acted;
}

static bool is_link_cut(struct visit *w)
{
	const struct sim_node *to = find_named(w->on->sim, w->finding, "node ");

	return (admin_host_of(w->on)->cuts >> to->at & 1) != 0;
}

static bool is_lone_witness(struct sim_node *witness)
{
	FOR_EACH_NODE (witness->sim, v)
		if (v != witness && !has_lost_data(v) &&
		    raft_conf_is_member(&witness->conf_now, v->id))
			return false;
	return node_is_witness(witness) && witness->up;
}

/* Also if `leave` or `rebuild` has set it aside. admin_check_writes() notices if that loses a write. */
static bool is_named_data_gone(struct visit *w)
{
	FOR_EACH_NODE (w->on->sim, v)
		if ((find_all_named(w) >> v->at & 1) != 0 && is_lone_witness(v) &&
		    strstr(w->finding, "split brain") != NULL &&
		    EXCUSED(LONE_WITNESS_GETS_NO_ADVICE))
			w->has_acted |= admin_leave(v, true);
	FOR_EACH_NODE (w->on->sim, v)
		if ((find_all_named(w) >> v->at & 1) != 0 && !has_lost_data(v) &&
		    !(v->lost_before && watch_epoch_of(v) == watch_epoch_of(w->on)))
			return false;
	return true;
}

static bool is_backup_gone(struct visit *w)
{
	const struct sim_node *v = find_named(w->on->sim, w->finding, "node ");

	return !w->has_acted && admin_host_of(v)->was_lost &&
	       (v == w->on || admin_host_of(v)->state == MACHINE_LOST);
}

static bool is_winner_lost(struct visit *w)
{
	const struct fence_facts fence = splits_read_fence(w->on);

	for (size_t i = 0; i < fence.n_winners; i++) {
		struct sim_node *v = &w->on->sim->nodes[fence.winners[i].id - 1];

		if (v->up && raft_get_status(v->raft).last.index == 0)
			continue; /* doctor says that it has no data */
		if (v != w->on && !has_lost_data(v) && !node_is_witness(v) &&
		    !splits_read_fence(v).has_stopped)
			return false;
	}
	return has_no_leader(w);
}

/* Either side may be the one that the users work with. */
static bool prefers_other_side(struct visit *w)
{
	struct sim *s = w->on->sim;

	FOR_EACH_NODE (s, v)
		if (s->admin->favorite == NULL && node_leads(v) &&
		    watch_epoch_of(v) != watch_epoch_of(w->on))
			s->admin->favorite = v;
	return !has_no_leader(w) && watch_epoch_of(admin_find_leader(s)) != watch_epoch_of(w->on);
}

static bool is_only_other_side_left(struct visit *w)
{
	return are_missing_nodes_lost(w) && prefers_other_side(w);
}

static bool is_named_host_unaware(struct visit *w)
{
	FOR_EACH_NODE (w->on->sim, v) {
		if ((find_all_named(w) >> v->at & 1) == 0 || !v->up || w->has_acted ||
		    node_is_witness(v) || watch_epoch_of(v) == watch_epoch_of(w->on) ||
		    (splits_read_fence(v).has_stopped && !splits_read_fence(v).will_follow) ||
		    (node_leads(admin_leader_of(v)) &&
		     splits_of_survey(admin_ask(v, 1u << v->at))->n_items > 0 &&
		     strstr(w->finding, "split brain") != NULL))
			continue;
		w->on->sim->admin->favorite = w->on;
		w->unaware = v;
	}
	return w->unaware != NULL;
}

static bool still_serves(struct visit *w)
{
	return !splits_read_fence(w->on).has_stopped;
}

static bool has_new_incarnation(struct visit *w)
{
	return w->on->lost;
}

static const struct condition {
	const char *beginning;
	/* Evaluates the condition; NULL if it is never true in a simulation. */
	bool (*holds)(struct visit *w);
} conditions[] = {
        {"the data of those nodes is lost for good", is_majority_lost},
        {"you give up the other site of the unfinished", is_majority_lost},
        {"the node on host", does_named_node_run},
        {"that host is lost for good", is_named_host_lost},
        {"you continue with the data of the majority", chooses_other_side},
        {"you continue with the data of node", chooses_own_side},
        {"the missing nodes are lost for good, and you continue", chooses_own_side_after_loss},
        {"you prefer the data of node", has_found_nothing},
        {"the cluster works there, and the list lacks this host", is_expelled},
        {"the cluster was recovered on", is_expelled},
        {"they still elect none", chooses_own_side_at_last},
        {"they elect none", has_no_leader},
        {"the port is open there", has_found_nothing},
        {"that firewall allows them", has_found_nothing},
        {"that ping gets no answer", is_link_cut},
        {"the data of that node is gone for good, or you give up", is_backup_gone},
        {"the data of that node is gone", is_named_data_gone},
        {"the data of these nodes is gone", is_named_data_gone},
        {"you continue with this side instead", is_winner_lost},
        {"it says the same there, and you continue with that side", prefers_other_side},
        {"those nodes are lost for good, and another side", is_only_other_side_left},
        {"doctor there shows no way to this side", is_named_host_unaware},
        {"doctor says the same afterwards", still_serves},
        {"it says that node", has_new_incarnation},
        {"that log does not say so", has_found_nothing},
        {"there is still no leader", has_no_leader},
        {"that node cannot be repaired", NULL},
        /* With the next three conditions, doctor advises a restart as a mere guess. No simulated fault needs such a
         * restart, so they count as false. */
        {"that names no cause", NULL},
        {"no log and no other host names a cause", NULL},
        {"the node is still stuck", NULL},
        {"those hosts have new addresses", NULL},
        {"that host is behind NAT", NULL},
        {"the data of all nodes is lost for good", NULL},
        {"you continue with the data of the nodes that joined later", NULL},
        {"the cluster works again", NULL},
        {"it says the same there", NULL},
        {"that node has nothing to do with this cluster", NULL},
};

static bool begins_with(const char *text, const char *beginning)
{
	return strncmp(text, beginning, strlen(beginning)) == 0;
}

static bool holds(struct visit *w, const char *text)
{
	w->condition = text;
	for (size_t i = 0; i < sizeof(conditions) / sizeof(conditions[0]); i++)
		if (begins_with(text, conditions[i].beginning))
			return conditions[i].holds != NULL && conditions[i].holds(w);
	if (strstr(text, " was recovered, ") == NULL)
		sim_fail(w->on->sim, "the administrator cannot check whether %s", text);
	return false;
}

/* ---- executing the advised command `line` on the host of node `v` ---- */

static bool type_doctor(struct visit *w, struct sim_node *v, const char *line)
{
	if (admin_host_of(v)->state == MACHINE_OFF && strstr(line, "start it") != NULL) {
		admin_start_node(v);
		w->has_acted = true;
	}
	w->referrals |= v != w->on ? 1u << v->at : 0;
	return true;
}

/* On a host whose `join` has failed, the administrator repeats it. */
static void visit_host(struct visit *w, struct sim_node *v)
{
	if (admin_host_of(v)->state == MACHINE_BLANK && !node_is_witness(v) &&
	    EXCUSED(ADMIN_HELPS_UNASKED))
		w->has_acted |= admin_join(v, false);
	if (admin_host_of(v)->state != MACHINE_OFF || EXCUSED(ADMIN_STARTS_HOSTS_UNASKED))
		(void)type_doctor(w, v, "start it");
}

/* All simulated addresses have the same host name, so the finding says which hosts are meant. */
static bool visit_named_hosts(struct visit *w, struct sim_node *v, const char *line)
{
	if ((find_all_named(w) >> v->at & 1) != 0 && !v->up &&
	    strstr(line, "its node must run") != NULL) {
		admin_start_node(v);
		w->has_acted = true;
	}
	FOR_EACH_NODE (v->sim, named)
		if ((find_all_named(w) >> named->at & 1) != 0)
			visit_host(w, named);
	return true;
}

/* A token, or a leader of the other side, needs a cluster that works. If there is none, doctor runs on the other hosts. */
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

/* Returns false to skip the next steps. */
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
	const bool is_incoming = strstr(line, "on the way") != NULL;

	if (find_named(v->sim, line, "host of node ") != NULL)
		v = find_named(v->sim, line, "host of node ");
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
	const struct sim_node *to = find_named(v->sim, w->finding, "node ");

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
	else if (v == w->on) /* start it again if the next command fails */
		w->stopped |= 1u << v->at;
	w->has_acted = true;
	return true;
}

static bool stop_for_now(struct visit *w, struct sim_node *v, const char *line)
{
	w->stopped |= find_listed(line, "# stop the nodes ") | find_listed(line, "# stop node ");
	FOR_EACH_NODE (v->sim, other)
		if ((w->stopped >> other->at & 1) != 0)
			admin_stop_node(other);
	return true;
}

/* Returns a machine outside the cluster that can join as a new server or, with `is_witness`, as a new witness. Returns
 * NULL if there is none. */
static struct sim_node *find_spare_machine(struct sim *s, bool is_witness)
{
	FOR_EACH_NODE (s, v)
		if (admin_host_of(v)->state >= MACHINE_LOST && admin_is_expelled(v) &&
		    node_is_witness(v) == is_witness)
			return v;
	return NULL;
}

static bool has_two_voters(struct sim *s)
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

/* After a takeover, all other servers may have rejoined as standbys. */
static void promote_second_server(struct sim *s)
{
	struct sim_node *leader = admin_find_leader(s);

	FOR_EACH_NODE (s, v)
		if (leader != NULL && !has_two_servers(s) && v->up &&
		    raft_conf_is_standby(&leader->conf_now, v->id) && EXCUSED(ADMIN_HELPS_UNASKED))
			(void)admin_request(leader, &(struct wire_admin){.kind = WIRE_ADMIN_PROMOTE,
			                                                 .member = v->id});
}

static bool add_second_server(struct visit *w, struct sim_node *v, const char *line)
{
	struct sim_node *spare = find_spare_machine(v->sim, false);

	(void)line;
	promote_second_server(v->sim);
	/* No machine can join as a server. One that `raftctl recover` has dropped from the members could, but must
	 * leave the cluster first. Doctor advises that only on the machine itself, so run doctor on all hosts. */
	if (spare == NULL && EXCUSED(ADMIN_HELPS_UNASKED))
		w->referrals = (1u << v->sim->plan.nodes) - 1;
	if (!has_two_servers(v->sim) && spare != NULL && admin_join(spare, false))
		admin_wait(v->sim, PAUSE_US);
	return has_two_servers(v->sim);
}

static bool type_join(struct visit *w, struct sim_node *v, const char *line)
{
	struct sim_node *replaced = find_named(v->sim, line, "--replace ");

	if (replaced != NULL)
		return admin_remove(w->on, replaced) && admin_join(replaced, w->has_standby_token);
	return admin_join(w->removed != NULL ? w->removed : v, w->has_standby_token);
}

/* A merge would bring the newer changes back, but perhaps only as conflicts. */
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
	if (strstr(line, "if it still lists this id") != NULL)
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
		return admin_close_split(v, find_all_named(w), strstr(line, "--discard") != NULL);
	if (begins_with(line, "raftctl rebuild") || strstr(line, " --rebuild") != NULL ||
	    strstr(line, "then add the node") != NULL)
		return admin_rebuild(v);
	if (begins_with(line, "raftctl recover") && w->condition != NULL &&
	    begins_with(w->condition, "the data of those nodes"))
		check_newest_is_recovered(v);
	if (begins_with(line, "raftctl recover"))
		return admin_recover(v, find_listed(line, "--keep "));
	if (begins_with(line, "raftctl leave"))
		return admin_leave(v, strstr(line, "--force") != NULL);
	if (begins_with(line, "raftctl join"))
		return type_join(w, v, line);
	w->removed = find_named(v->sim, line, "raftctl member remove ");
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
        {"# make sure that this node reaches the other side", find_working_host},
        {"# if that side has new addresses", update_cluster_file},
        {"raftctl token", find_working_host},
        {"# read the log of the leader", NULL},
        {"# let a node of each side reach", NULL},
        {"# choose the side that continues", NULL},
        {"raftctl merge BACKUP", NULL},
        {"# /node.* then has", NULL},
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

static bool type_line(struct visit *w, const char *line)
{
	struct sim_node *elsewhere = find_named(w->on->sim, line, "# on host");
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

/* ---- reading doctor's report ---- */

static const char *get_text(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

/* Returns the first finding of doctor's report that has this `result` and these `words`. */
static const json_t *find_first(const struct report *r, const char *result, const char *words)
{
	for (size_t i = 0; i < json_array_size(r->findings); i++) {
		const json_t *finding = json_array_get(r->findings, i);

		if (strcmp(get_text(finding, "result"), result) == 0 &&
		    strstr(get_text(finding, "text"), words) != NULL &&
		    !(strstr("mount backups clock", get_text(finding, "check")) != NULL &&
		      EXCUSED(DOCTOR_LACKS_HOST_FACTS)))
			return finding;
	}
	return NULL;
}

/* Type a step as the line "COMMAND  # EXPLANATION", in which either part may be missing. */
static bool type_step(struct visit *w, const json_t *step)
{
	const char *command = get_text(step, "bare_command"),
	           *explanation = get_text(step, "explanation");
	char line[1024];

	if (command == NULL || explanation == NULL)
		return type_line(w, get_text(step, "command"));
	(void)snprintf(line, sizeof(line), "%s  # %s", command, explanation);
	return type_line(w, line);
}

static void type_steps(struct visit *w, const json_t *steps)
{
	const char *condition = NULL;
	bool applies = true, goes_on = true;

	/* A stopped node offers two ways, and the condition of the second one also rules out the first. */
	for (size_t i = 0; i < json_array_size(steps); i++) {
		const char *text = get_text(json_array_get(steps, i), "only_if");

		applies &= text == NULL || strstr(text, " instead") == NULL || !holds(w, text);
	}

	for (size_t i = 0; goes_on && i < json_array_size(steps); i++) {
		const json_t *step = json_array_get(steps, i);

		if (get_text(step, "only_if") != condition) {
			condition = get_text(step, "only_if");
			applies = holds(w, condition);
			sim_trace(w->on->sim, "  only if %s: %s", condition,
			          applies ? "yes" : "no");
		}
		goes_on = !applies || type_step(w, step);
	}
	FOR_EACH_NODE (w->on->sim, v)
		if ((w->stopped >> v->at & 1) != 0)
			admin_start_node(v);
}

/* On a revoked host, doctor first asks to let the node run until it has heard from the other side. */
static bool learns_of_split(struct visit *w)
{
	if (strstr(w->finding, "In that case, first let") == NULL || w->on->sim->n_splits == 0)
		return false;
	admin_start_node(w->on);
	admin_wait(w->on->sim, 2 * PAUSE_US);
	return splits_read_fence(w->on).has_stopped && !splits_read_fence(w->on).will_follow;
}

/* The side of an earlier recovery is about to stop, so its list of members says nothing. */
static void check_is_left_out(const struct sim_node *v)
{
	FOR_EACH_NODE (v->sim, leader)
		if (node_leads(leader) && !raft_conf_is_member(&leader->conf_now, v->id) &&
		    !raft_has_recovery_between(raft_get_status(leader->raft).term,
		                               raft_get_status(v->raft).term))
			return;
	sim_fail(v->sim,
	         "doctor says that node %u is left out, but only an earlier recovery did that",
	         v->at + 1);
}

/* Run doctor, and follow its advice for the first problem only, as the manual tells users to. Returns whether doctor
 * has reported a problem. */
static bool solve_first_problem(struct visit *w)
{
	const struct survey *answers = &w->on->sim->admin->survey;
	struct report report = {0};
	const json_t *finding;

	admin_run_doctor(w->on, &report);
	for (const struct survey_node *n = answers->nodes; n < answers->nodes + answers->n; n++)
		w->missing |= !n->hidden && n->status.last == 0 ? 1u << (n->at.id - 1) : 0;
	finding = find_first(&report, "problem", "");
	if (finding == NULL)
		finding = find_first(&report, "warning", "since a takeover or recovery");
	if (finding == NULL)
		finding = find_first(&report, "warning", "a takeover or recovery");
	w->finding = finding != NULL ? get_text(finding, "text") : "no problem";
	sim_trace(w->on->sim, "doctor on host %u: %s", w->on->at + 1, w->finding);
	if (strstr(w->finding, "is no longer a member") != NULL)
		check_is_left_out(w->on);
	w->lacks_quorum = begins_with(w->finding, "no quorum");
	w->on->sim->totals.advised += finding != NULL;
	if (finding != NULL && !learns_of_split(w))
		type_steps(w, json_object_get(finding, "steps"));
	report_clear(&report);
	return finding != NULL;
}

/* ---- choosing the host on which doctor runs next ---- */

/* Choose a random host of the mask `referrals` that is switched on, or return NULL if there is none. All hosts that
 * were tried are removed from the mask. */
static struct sim_node *take_referral(struct sim *s, unsigned *referrals)
{
	while (*referrals != 0) {
		struct sim_node *v = &s->nodes[rng_below(&s->admin->rng, s->plan.nodes)];
		const bool is_referred = (*referrals >> v->at & 1) != 0;

		*referrals &= ~(1u << v->at);
		if (is_referred && admin_host_of(v)->state == MACHINE_ON)
			return v;
	}
	return NULL;
}

/* If the cluster is healthy, bring back one of the hosts that were removed from it. Returns whether there was such a
 * host. */
static bool add_one_host(struct sim_node *on)
{
	struct sim *s = on->sim;
	struct sim_node *spare = find_spare_machine(s, false);

	if (has_two_voters(s)) /* `status` warns if one of them is the witness */
		promote_second_server(s);
	if (!tolerance_of_survey(admin_ask(on, ~0u)).is_healthy)
		return false;
	FOR_EACH_NODE (s, v) {
		if (admin_host_of(v)->state >= MACHINE_LOST || v->up || !admin_is_expelled(v))
			continue;
		admin_start_node(v);
		if (!v->up) /* its disk is damaged or full */
			(void)admin_leave(v, true);
		return true;
	}
	if (spare == NULL && find_spare_machine(s, true) != NULL)
		promote_second_server(s);
	if (spare == NULL && has_two_voters(s))
		spare = find_spare_machine(s, true);
	if (spare != NULL)
		(void)admin_join(spare, false);
	return spare != NULL;
}

/* A switchover leaves the witness without a vote too. */
static bool has_final_role(const struct raft_conf *conf, raft_id id)
{
	return raft_conf_is_voter(conf, id) ||
	       (raft_conf_is_member(conf, id) && !raft_conf_member(conf, id)->promote);
}

/* A new node that has just caught up causes no warning, although it has no vote yet. */
static void await_promotions(struct sim *s)
{
	FOR_EACH_NODE (s, v)
		if (admin_find_leader(s) != NULL &&
		    !has_final_role(&admin_find_leader(s)->conf_now, v->id))
			admin_wait(s, PAUSE_US);
}

static void check_no_fault_is_left(struct sim *s)
{
	const struct sim_node *leader = admin_find_leader(s);

	FOR_EACH_NODE (s, v)
		if (leader == NULL || !v->up || v->full || v->disk_dead ||
		    ((v->spoiled || v->hung_until > s->now_us) && !admin_may_overlook_fault(v)) ||
		    admin_host_of(v)->cuts != 0 ||
		    store_epoch(v->store) != (node_is_witness(v) ? store_epoch(v->store)
		                                                 : store_epoch(leader->store)) ||
		    !has_final_role(&leader->conf_now, v->id))
			sim_fail(s, "no host has a warning, although node %u has a fault",
			         v->at + 1);
}

void admin_follow_advice(struct sim *s)
{
	struct sim_node *on = admin_choose_host(s), *next;
	unsigned referrals = 0;

	for (unsigned visits = 0; visits < VISITS_MAX; visits++) {
		struct visit w = {
		        .on = admin_host_of(on)->state == MACHINE_ON ? on : admin_choose_host(s)};
		const bool has_problem = solve_first_problem(&w);

		if (w.lacks_quorum && s->n_splits > 0 && visits % 16 >= 14 &&
		    EXCUSED(DOCTOR_MISSES_THE_OTHER_SIDE))
			FOR_EACH_NODE (s, v)
				visit_host(&w, v);
		referrals |= w.referrals;
		next = take_referral(s, &referrals);
		if (next == NULL && !has_problem &&
		    !(EXCUSED(ADMIN_HELPS_UNASKED) && add_one_host(w.on)) &&
		    (next = admin_find_warning(s)) == NULL) {
			await_promotions(s);
			check_no_fault_is_left(s);
			return;
		}
		if (w.has_acted || next == NULL || next == on || visits % 8 == 7) {
			(void)admin_write(s, 100000, true);
			admin_wait(s, PAUSE_US);
		}
		on = next != NULL ? next : on;
	}
	sim_fail(s, "the advice has not led to a healthy cluster after %u reports", VISITS_MAX);
}
