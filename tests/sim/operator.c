/* Simulates an operator who changes the members of the cluster. Some changes are random. Others
 * replace a node that has lost its disk: it starts with the same id and a new incarnation, and the
 * other nodes ignore it until it is removed and added again. At the end of a run, all nodes become
 * voters. */
#include "../../src/raft/conf.h"
#include "../../src/replica/replica_priv.h"
#include "certs.h"
#include "rollbacks.h"
#include "sites.h"
#include "watch.h"
#include "witness.h"

#define EVERY_US 200000u

/* Whether the configuration `conf` names an earlier incarnation of node `v`, which has lost its
 * disk since. */
static bool is_stale(const struct raft_conf *conf, const struct sim_node *v)
{
	const struct raft_member *m = raft_conf_member(conf, v->id);
	/* The first configuration contains no incarnations, and means the first one of each node.
	 * In the simulator, this is the node's id. */
	uint64_t meant = m == NULL || m->incarnation == 0 ? v->id : m->incarnation;

	return raft_conf_is_member(conf, v->id) && meant != v->incarnation;
}

static bool is_damaged(const struct sim_node *v)
{
	return v->broken || v->rotten || v->rot != 0;
}

static bool is_too_old_to_add(const struct sim_node *v, const struct sim_node *leader)
{
	return v->is_old && store_version(leader->store) > FS_VERSION_MIN &&
	       !raft_conf_is_member(raft_get_conf(leader->raft), v->id);
}

enum place { OUTSIDE, LEARNER, VOTER };

/* Choose the role of node `v` in the next configuration. `now` is the current one. */
static enum place find_place(const struct sim_node *v, const struct raft_conf *now)
{
	if ((v->sim->calm && sites_find_work(v->sim) == NULL) || v->lost || raft_conf_is_voter(now, v->id))
		return VOTER;
	return raft_conf_is_member(now, v->id) ? LEARNER : OUTSIDE;
}

/* Let each node that believes it is the leader change the members. If `r` is not NULL, the new
 * members are random. Otherwise, nodes that have lost their disks are removed and added again, and
 * at the end of the run, all nodes become voters. */
static void change_all(struct sim *s, struct rng *r)
{
	static const enum place any[] = {OUTSIDE, LEARNER, VOTER, VOTER, VOTER};

	if (takeovers_have_split(s) && EXCUSED(FORK_NEEDS_FIXED_MEMBERS))
		return;
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		struct sim_node *leader = &s->nodes[i];
		struct raft_conf conf = {0};
		unsigned n_unsound = 0;

		for (unsigned k = 0; node_leads(leader) && k < s->plan.nodes; k++) {
			const struct raft_conf *now = raft_get_conf(leader->raft);
			const struct sim_node *v = &s->nodes[k];
			enum place to = r != NULL ? any[rng_below(r, 5)] : find_place(v, now);

			if (to == OUTSIDE || (r == NULL && is_damaged(v)) || is_stale(now, v) ||
			    (is_too_old_to_add(v, leader) && EXCUSED(OLD_RELEASE_CANNOT_JOIN)))
				continue;
			n_unsound += to == VOTER && (is_damaged(v) || v->spoiled);
			if (to == VOTER)
				conf.voters[conf.n_voters++] = v->id;
			else
				conf.learners[conf.n_learners++] = v->id;
			/* Only the leader corrects the address of a member. */
			(void)raft_conf_set_member(&conf, v->id,
			                           raft_conf_is_member(now, v->id)
			                                   ? raft_conf_member(now, v->id)->address
			                                   : node_address(v),
			                           false);
			(void)raft_conf_set_incarnation(&conf, v->id, v->incarnation);
			if (node_is_witness(v))
				(void)raft_conf_set_witness(&conf, v->id);
			conf.members[conf.n_members - 1].is_preferred =
			        raft_conf_is_member(now, v->id) &&
			        raft_conf_member(now, v->id)->is_preferred;
		}
		/* A witness cannot repair a server. */
		n_unsound += n_unsound > 0 && raft_conf_is_voter(&conf, raft_conf_witness(&conf));
		if (raft_conf_fault(&conf) != NULL ||
		    (r != NULL && 2 * n_unsound >= conf.n_voters && EXCUSED(MAJORITY_KEEPS_DATA)))
			continue;
		node_begin_turn(leader);
		s->totals.changes += members_change(leader->replica->members, &conf) == 0;
		node_end_turn(leader);
	}
}

void operator_shuffle(struct sim *s, struct rng *r)
{
	if (s->certs != NULL)
		errand_begin(&s->certs->all[rng_below(r, s->plan.nodes)]);
	else
		change_all(s, r);
}

void operator_start(struct sim *s)
{
	if (s->certs != NULL) /* only the errands of the hosts change the members */
		return;
	if (!s->operated)
		sim_post(s, EVERY_US, SIM_OPERATE, 0);
	s->operated = true;
}

void operator_work(struct sim *s)
{
	bool more = s->calm;

	for (unsigned i = 0; i < s->plan.nodes; i++) {
		struct sim_node *v = &s->nodes[i];

		if (v->broken) {
			node_wipe(v);
			node_start(v);
		}
	}
	change_all(s, NULL);
	for (unsigned i = 0; i < s->plan.nodes; i++)
		more = more || s->nodes[i].lost || s->nodes[i].broken;
	s->operated = false;
	if (more)
		operator_start(s);
}

void operator_committed(struct sim *s, raft_index index, const struct raft_conf *conf)
{
	sim_trace(s, "configuration %llu is committed: %u voters, %u old ones, %u learners",
	          ull(index), conf->n_voters, conf->n_old, conf->n_learners);
	for (unsigned i = 0; s->certs == NULL && conf->n_old == 0 && i < s->plan.nodes; i++) {
		struct sim_node *v = &s->nodes[i];

		if (!v->lost || !raft_conf_is_member(conf, v->id) || is_stale(conf, v))
			continue;
		sim_trace(s, "node %u: is a member again after the loss of its disk", v->at + 1);
		v->lost = false;
		v->seen.lost = NULL;
	}
}

/* ---- what may be lost ---- */

/* A node that was added again may not have received any entry yet. */
static bool is_still_empty(const struct sim_node *v)
{
	return v->lost_before && (v->seen.durable == NULL || v->seen.durable->pos.index == 0);
}

/* If a majority of the first members lost their disks and then started from the cluster file again,
 * they would form a second cluster. */
bool operator_trusts_file(const struct sim *s, const struct sim_node *v)
{
	unsigned lost = 0;

	for (unsigned i = 0; i < s->plan.founders; i++)
		lost += s->nodes[i].lost || is_still_empty(&s->nodes[i]) || i == v->at;
	return lost <= (s->plan.founders - 1) / 2 || !EXCUSED(EMPTY_FOUNDERS_JOIN);
}

/* Whether a majority of the nodes in `ids` still has its data if node `v` loses its disk. */
static bool keeps_majority(const struct sim *s, const raft_id *ids, unsigned n,
                           const struct sim_node *v)
{
	unsigned lost = 0;

	for (unsigned i = 0; i < n; i++) {
		const struct sim_node *other = &s->nodes[ids[i] - 1];

		lost += other == v || other->lost || is_still_empty(other) || other->spoiled || is_damaged(other) ||
		        (node_is_witness(other) && !witness_is_covered_without(v) && EXCUSED(WITNESS_HAS_NO_COPY));
	}
	return n == 0 || lost <= (n - 1) / 2 || !EXCUSED(MAJORITY_KEEPS_DATA);
}

/* Once `v` has sent or acknowledged a probe, the leader cannot tell a loss before the change of voters from one after it. */
static bool keeps_probed_majority(const struct sim_node *leader, const struct sim_node *v)
{
	const struct raft_conf *next;
	raft_index index;

	for (size_t i = 0; leader->up && (next = members_get_probe(leader->replica->members, i, &index)) != NULL; i++)
		if ((v == leader || (v->seen.durable != NULL && v->seen.durable->pos.index >= index)) &&
		    !keeps_majority(v->sim, next->voters, next->n_voters, v))
			return false;
	return true;
}

/* Likewise, once `v` has begun the check that lets it become the last server. */
static bool keeps_checked_majority(const struct sim_node *v)
{
	const bool is_checked =
	        v->up && (checking_is_urgent(v->replica->checking) || checking_has_passed(v->replica->checking));

	return !is_checked || keeps_majority(v->sim, &v->id, 1, v);
}

bool operator_is_settled(const struct sim *s, const struct sim_node *v)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (raft_conf_is_voter(&v->conf_now, i + 1) &&
		    (s->nodes[i].conf_now.n_old > 0 ||
		     !raft_conf_same(&s->nodes[i].conf_now, &v->conf_now)))
			return false;
	return raft_conf_is_voter(&v->conf_now, v->id);
}

/* For raft_conf_quorum(): 1 if node `id` would know nothing of the present disk of `node` after its loss. */
static uint64_t is_unaware(const void *node, raft_id id)
{
	const struct sim_node *v = node, *other = &v->sim->nodes[id - 1];
	const struct raft_member *m = raft_conf_member(&other->conf_now, v->id);
	const uint64_t met = other->up ? incarnations_of(other->replica->incarnations, v->id) : other->met[v->at];

	return other == v || (met == 0 && (m == NULL || m->incarnation == 0));
}

/* Whether the voters of `c` could take a start of `v` with an empty disk for its first one. */
static bool can_pass_for_new(const struct raft_conf *c, const struct sim_node *v)
{
	if (!raft_conf_is_voter(c, v->id) || raft_conf_member(c, v->id)->incarnation != 0)
		return false;
	return raft_conf_quorum(c, is_unaware, v) != 0 && EXCUSED(MAJORITY_NEVER_HEARD_OF_DISK);
}

bool operator_may_lose(struct sim *s, const struct sim_node *v)
{
	if ((rollbacks_have_lost_entries(s) || sites_may_promote(s)) && EXCUSED(MAJORITY_KEEPS_DATA))
		return false;
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		const struct sim_node *a = &s->nodes[i];
		const struct raft_conf *c = &a->conf_now;

		if (!keeps_majority(s, c->voters, c->n_voters, v) ||
		    !keeps_majority(s, c->old, c->n_old, v) || !keeps_probed_majority(a, v))
			return false;
		if (can_pass_for_new(c, v))
			return false;
	}
	return keeps_checked_majority(v);
}
