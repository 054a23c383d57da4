/* Evaluates the conditions ("only if ...") that doctor attaches to its advice. The simulated administrator knows only
 * what a real one could find out: which hosts are permanently lost, and the state of a firewall or a disk that doctor
 * says to check. */
#include "../../src/client/health/splits.h"
#include "../../src/raft/conf.h"
#include "admin_visit.h"
#include "splits.h"
#include "watch.h"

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

/* Whether no voter except the `damaged` one has data. The administrator then gives up the data of that one too. */
static bool are_other_servers_lost(struct visit *w, const struct sim_node *damaged)
{
	FOR_EACH_NODE (w->on->sim, v)
		if (v != damaged && !node_is_witness(v) && !has_lost_data(v) && !v->spoiled &&
		    raft_conf_is_voter(&damaged->conf_now, v->id))
			return false;
	admin_accept_loss(w->on->sim, ~(1u << damaged->at));
	return true;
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

static bool chooses_own_side(struct visit *w)
{
	return choose_side(w, 1u << w->on->at);
}

/* Whether all nodes that the finding names have lost their data. Data that `raftctl leave` or `raftctl rebuild` has
 * moved aside counts as lost. If that loses an acknowledged write, admin_check_writes() fails the run. */
static bool is_named_data_gone(struct visit *w)
{
	FOR_EACH_NODE (w->on->sim, v)
		if (is_named(w, v) && !has_lost_data(v) &&
		    !(v->lost_before && watch_epoch_of(v) == watch_epoch_of(w->on)))
			return false;
	return true;
}

static bool is_backup_gone(const struct visit *w, const struct sim_node *v)
{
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

static bool is_named_host_unaware(struct visit *w)
{
	FOR_EACH_NODE (w->on->sim, v) {
		if (!is_named(w, v) || !v->up || w->has_acted || node_is_witness(v) ||
		    watch_epoch_of(v) == watch_epoch_of(w->on) ||
		    (splits_read_fence(v).has_stopped && !splits_read_fence(v).will_follow) ||
		    (node_leads(admin_leader_of(v)) &&
		     splits_of_survey(admin_ask(v, 1u << v->at))->n_items > 0 &&
		     w->finding->topic == TOPIC_SPLIT_BRAIN))
			continue;
		w->on->sim->admin->favorite = w->on;
		w->unaware = v;
	}
	return w->unaware != NULL;
}

static bool is_reported_again(const struct visit *w)
{
	struct report again = {0};
	bool is_found = false;

	admin_run_doctor(w->on, &again);
	for (size_t i = 0; i < again.n_findings; i++)
		is_found |= again.findings[i].topic == w->finding->topic;
	report_clear(&again);
	return is_found;
}

bool visit_holds(struct visit *w, const struct advice *a)
{
	const raft_id id = a->only_if.node;

	switch (a->only_if.kind) {
	case IF_NONE: return true;
	case IF_MAJORITY_IS_LOST:
	case IF_SWITCHOVER_IS_ABANDONED: return is_majority_lost(w);
	case IF_MISSING_NODES_STAY_DOWN: return !w->has_acted;
	case IF_OTHER_SERVERS_ARE_LOST: return are_other_servers_lost(w, visit_node(w, id));
	case IF_NODE_RUNS: return visit_node(w, id)->up;
	case IF_HOST_IS_LOST: return admin_host_of(visit_node(w, id))->state == MACHINE_LOST;
	case IF_KEEPING_MAJORITY: return choose_side(w, ~(1u << w->on->at));
	case IF_KEEPING_NODE: return chooses_own_side(w);
	case IF_KEEPING_NODE_AFTER_LOSS: return are_missing_nodes_lost(w) && chooses_own_side(w);
	case IF_KEEPING_NODE_WITHOUT_LEADER:
		admin_wait(w->on->sim, ADMIN_SETTLE_US);
		return has_no_leader(w) && chooses_own_side(w);
	case IF_HOST_IS_NOT_LISTED:
	case IF_RECOVERED_WITHOUT_HOST: return admin_is_expelled(w->on);
	case IF_NO_ELECTION:
	case IF_NO_LEADER_YET: return has_no_leader(w);
	case IF_PREFERRING_NODE:
	case IF_PORT_IS_OPEN:
	case IF_FIREWALL_IS_OPEN:
	case IF_LEADER_LOGS_NO_LOSS:
		return !w->has_acted; /* the earlier steps have found nothing */
	case IF_ONLY_SMALL_PING_PASSES:
		return (admin_host_of(w->on)->cuts >> visit_node(w, id)->at & 1) != 0;
	case IF_CHANGES_ARE_GIVEN_UP: return is_backup_gone(w, visit_node(w, id));
	case IF_NODE_IS_LOST:
	case IF_NODES_ARE_LOST: return w->unaware == NULL && is_named_data_gone(w);
	case IF_KEEPING_LOSING_SIDE: return is_winner_lost(w);
	case IF_KEEPING_OTHER_SIDE: return prefers_other_side(w);
	case IF_THIRD_SIDE_WORKS: return are_missing_nodes_lost(w) && prefers_other_side(w);
	case IF_EXCLUDED_HOST_IS_UNAWARE: return is_named_host_unaware(w);
	case IF_TEST_COPY_IS_WANTED:
	case IF_COPY_REPLACES_CLUSTER: return false;
	case IF_NODE_STILL_SERVES:
		return !splits_read_fence(w->on).has_stopped && is_reported_again(w);
	case IF_LEADER_LOGS_LOSS:
		return w->on->lost;

		/* With these conditions, doctor advises a restart as a mere guess. No simulated fault needs such a restart. */
	case IF_LOG_SHOWS_NO_CAUSE:
	case IF_NOTHING_SHOWS_A_CAUSE:
	case IF_NODE_STAYS_STUCK:
		/* These are never true in a simulation. */
	case IF_NODE_IS_BEYOND_REPAIR:
	case IF_OTHERS_HAVE_MOVED:
	case IF_OTHER_HAS_NAT:
	case IF_OTHER_HAS_PRIVATE_ADDRESS:
	case IF_ALL_DATA_IS_LOST:
	case IF_CLUSTER_WAS_RESTORED:
	case IF_KEEPING_LATER_NODES:
	case IF_SIDES_ARE_NOT_NEEDED:
	case IF_OUTSIDER_IS_KEPT:
	case IF_OUTSIDER_IS_UNRELATED:
		return false;

		/* No simulated fault should lead to these. */
	case IF_HOST_HAS_NO_NAT:
	case IF_HOST_HAS_NAT:
	case IF_REACHED_THROUGH_NAT:
	case IF_OTHER_HAS_NO_NAT:
	case IF_ONLY_HOST_HAS_MOVED:
	case IF_HOST_HAS_MOVED:
	case IF_PUBLIC_ADDRESS_IS_NEW:
	case IF_ALL_HAVE_MOVED:
	case IF_NODES_ARE_NEW:
	case IF_NODE_IS_HUNG:
	case IF_NODE_FAILS_AGAIN:
	case IF_SUPERVISOR_IS_STOPPED:
	case IF_MISADDRESSED_HOST_IS_LOST:
	case IF_KEY_IS_LOST:
	case IF_KEYS_ARE_LOST:
	case IF_CONFLICTS_ARE_RESOLVED:
	case IF_OLD_DATA_IS_NOT_NEEDED:
	case IF_WINNERS_WORK:
	case IF_MERGE_IS_COMPLETE:
	case IF_FIRST_HOST:
	case IF_CLONE_JOINS:
	case IF_CLONE_REPLACES_ORIGINAL:
	case IF_TIME_IS_CORRECT:
	case IF_LOCK_OWNER_IS_GONE:
	case IF_GROUP_HAS_ACCESS:
	case IF_NO_GROUP_HAS_ACCESS:
	case IF_HOST_IS_RETIRED:
	case IF_UNHEALTHY_HOST_IS_RETIRED:
	case IF_ROLLOUT_CAUSE_IS_FIXED: break;
	}
	sim_fail(w->on->sim, "the administrator cannot check whether %s", a->condition);
}
