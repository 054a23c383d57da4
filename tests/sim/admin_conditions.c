/* Evaluates the conditions ("only if ...") that doctor attaches to its advice. The simulated administrator knows only
 * what a real one could find out: which hosts are permanently lost, and the state of a firewall or a disk that doctor
 * says to check. The run fails if doctor prints a condition that is not in the table conditions[]. */
#include <stdlib.h>
#include "../../src/client/health/splits.h"
#include "../../src/raft/conf.h"
#include "admin_visit.h"
#include "splits.h"
#include "watch.h"

/* ---- parsing node ids in doctor's texts ---- */

/* Returns the node whose id follows `words` in `text`, or NULL. */
struct sim_node *visit_find_named(struct sim *s, const char *text, const char *words)
{
	const char *at = strstr(text, words);
	const unsigned long id = at != NULL ? strtoul(at + strlen(words), NULL, 10) : 0;

	return id != 0 && id <= s->plan.nodes ? &s->nodes[id - 1] : NULL;
}

/* Parse a list of node ids such as "4,5" that follows `words` in `text`. Returns these nodes as a bit mask. */
unsigned visit_find_listed(const char *text, const char *words)
{
	const char *at = strstr(text, words);
	unsigned nodes = 0;

	for (at = at != NULL ? at + strlen(words) : ""; *at == ',' || (*at > '0' && *at <= '9');
	     at++)
		nodes |= *at != ',' ? 1u << (*at - '1') : 0;
	return nodes;
}

/* Returns a bit mask of all nodes that doctor's current finding mentions as "node N". */
unsigned visit_find_all_named(const struct visit *w)
{
	unsigned nodes = 0;

	for (const char *at = w->finding; (at = strstr(at, "node ")) != NULL; at++)
		nodes |= visit_find_listed(at, "node ");
	return nodes;
}

/* ---- the conditions ---- */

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
	return admin_host_of(visit_find_named(w->on->sim, w->finding, "node "))->state ==
	       MACHINE_LOST;
}

static bool does_named_node_run(struct visit *w)
{
	return visit_find_named(w->on->sim, w->condition, "host")->up;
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
	const struct sim_node *to = visit_find_named(w->on->sim, w->finding, "node ");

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

/* Whether all nodes that the finding names have lost their data. Data that `raftctl leave` or `raftctl rebuild` has
 * moved aside counts as lost. If that loses an acknowledged write, admin_check_writes() fails the run. */
static bool is_named_data_gone(struct visit *w)
{
	FOR_EACH_NODE (w->on->sim, v)
		if ((visit_find_all_named(w) >> v->at & 1) != 0 && is_lone_witness(v) &&
		    strstr(w->finding, "split brain") != NULL &&
		    EXCUSED(LONE_WITNESS_GETS_NO_ADVICE))
			w->has_acted |= admin_leave(v, true);
	FOR_EACH_NODE (w->on->sim, v)
		if ((visit_find_all_named(w) >> v->at & 1) != 0 && !has_lost_data(v) &&
		    !(v->lost_before && watch_epoch_of(v) == watch_epoch_of(w->on)))
			return false;
	return true;
}

static bool is_backup_gone(struct visit *w)
{
	const struct sim_node *v = visit_find_named(w->on->sim, w->finding, "node ");

	return !w->has_acted && admin_host_of(v)->was_lost &&
	       (v == w->on || admin_host_of(v)->state == MACHINE_LOST);
}

static bool is_winner_lost(struct visit *w)
{
	const struct fence_facts fence = splits_read_fence(w->on);

	for (size_t i = 0; i < fence.n_winners; i++) {
		struct sim_node *v = &w->on->sim->nodes[fence.winners[i].id - 1];

		if (v->up && raft_get_status(v->raft).last.index == 0)
			/* Skip a node with an empty log: doctor reports that it has no data. */
			continue;
		if (v != w->on && !has_lost_data(v) && !node_is_witness(v) &&
		    !splits_read_fence(v).has_stopped)
			return false;
	}
	return has_no_leader(w);
}

/* Choose the other side of a split brain as the one to keep, unless a side was already chosen. That is a valid choice,
 * because the users may be working with either side. Returns whether the chosen side is the other one. */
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
		if ((visit_find_all_named(w) >> v->at & 1) == 0 || !v->up || w->has_acted ||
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
        {"the data of those nodes is permanently lost", is_majority_lost},
        {"you want to abandon the other site of the unfinished", is_majority_lost},
        {"the node on host", does_named_node_run},
        {"that host is permanently lost", is_named_host_lost},
        {"you want to keep the data of the majority", chooses_other_side},
        {"you want to keep the data of node", chooses_own_side},
        {"the missing nodes are permanently lost, and you want to keep",
         chooses_own_side_after_loss},
        {"you prefer the data of node", has_found_nothing},
        {"the cluster is working there, and the list does not include this host", is_expelled},
        {"the cluster was recovered on", is_expelled},
        {"they still have no leader", chooses_own_side_at_last},
        {"they do not elect a leader", has_no_leader},
        {"the port is open there", has_found_nothing},
        {"that firewall already allows", has_found_nothing},
        {"that ping gets no reply", is_link_cut},
        {"the data of that node is permanently lost, or you want to discard", is_backup_gone},
        {"the data of that node is permanently lost", is_named_data_gone},
        {"the data of these nodes is permanently lost", is_named_data_gone},
        {"you want to keep this side instead", is_winner_lost},
        {"the other side also reports a split brain, and you want to keep", prefers_other_side},
        {"those nodes are permanently lost, and another side", is_only_other_side_left},
        {"doctor on the host of the excluded node does not show how to rejoin this side",
         is_named_host_unaware},
        {"doctor reports the same afterwards", still_serves},
        {"that log says that node", has_new_incarnation},
        {"that log does not say so", has_found_nothing},
        {"there is still no leader", has_no_leader},
        {"that node cannot be repaired", NULL},
        /* With the next three conditions, doctor advises a restart as a mere guess. No simulated fault needs such a
         * restart, so they count as false. */
        {"that output does not show a cause", NULL},
        {"neither the logs nor doctor on the other hosts show a cause", NULL},
        {"the node is still stuck", NULL},
        {"those hosts have new addresses", NULL},
        {"that host is behind NAT", NULL},
        {"the data of all nodes is permanently lost", NULL},
        {"you want to keep the data of the nodes that joined later", NULL},
        {"the cluster is working again", NULL},
        {"doctor reports the same there", NULL},
        {"that node has nothing to do with this cluster", NULL},
};

bool visit_holds(struct visit *w, const char *text)
{
	w->condition = text;
	for (size_t i = 0; i < sizeof(conditions) / sizeof(conditions[0]); i++)
		if (begins_with(text, conditions[i].beginning))
			return conditions[i].holds != NULL && conditions[i].holds(w);
	if (strstr(text, " was recovered, ") == NULL)
		sim_fail(w->on->sim, "the administrator cannot check whether %s", text);
	return false;
}
