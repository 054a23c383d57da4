/* Tests that raftctl tells the truth about the cluster's health. For example, if raftctl says that the cluster survives
 * a failure, this file causes the failure and tries a write. */
#include <errno.h>
#include "../../src/base/minmax.h"
#include "../../src/client/health/refusals.h"
#include "../../src/raft/conf.h"
#include "../../src/status/verdict.h"
#include "admin.h"
#include "certs.h"
#include "connections.h"
#include "splits.h"
#include "watch.h"

/* The time allowed for a write: enough for several elections and a Raft snapshot. */
#define WRITE_US 8000000u

/* What raftctl has said about the cluster. If the hosts give different answers, the strongest one counts. */
struct claims {
	bool takes_writes, has_no_quorum;
	unsigned failures;
	unsigned may_restart; /* a mask of the nodes that raftctl considers safe to restart */
};

/* ---- what raftctl says about single nodes ---- */

static bool gets_packets(const struct sim_node *v, const struct sim_node *sender)
{
	return v->up && sender->up && !splits_is_revoked(v) && !splits_is_revoked(sender) &&
	       !v->sim->blocked[sender->at][v->at] && !admin_lines_fail(sender, v);
}

static bool hears(const struct sim_node *v, const struct sim_node *sender)
{
	return gets_packets(v, sender) && !connection_was_refused(sender, v) &&
	       (raft_conf_is_member(&sender->conf_now, v->id) || connection_is_up(sender, v));
}

/* Whether `v` has evidence that `sender` is running. A hello that `v` refuses is such evidence too, if a valid
 * certificate proves who sent it. */
static bool can_tell_that_runs(const struct sim_node *v, const struct sim_node *sender)
{
	return hears(v, sender) || (sender->lost && connection_is_up(v, sender) &&
	                            gets_packets(v, sender) && links_may_connect(sender, v));
}

bool admin_may_overlook_fault(const struct sim_node *v)
{
	if (v->spoiled)
		return false;
	return v->hung_until <= v->sim->now_us ||
	       (v->sim->plan.idle_disks == 0 && EXCUSED(IDLE_HANG_IS_UNSEEN));
}

static void check_node_health(const struct sim_node *on, const struct survey *answers,
                              const struct sim_node *v)
{
	const enum node_health health = view_health_of(answers, v->id);
	struct sim *s = on->sim;
	bool is_true = true;

	if (health == NODE_WORKS)
		is_true = v->up && !v->full && !v->disk_dead && !replica_is_diverged(v->replica) &&
		          admin_may_overlook_fault(v);
	else if (health == NODE_DISK_FULL)
		is_true = v->full;
	else if (health == NODE_DISK_HANGS)
		is_true = v->hung_until > s->now_us || v->disk_dead;
	else if (health == NODE_DAMAGED)
		is_true = v->spoiled;
	else if (health != NODE_DOWN)
		is_true = EXCUSED(HEALTH_IS_NOT_PREDICTED);
	FOR_EACH_NODE (s, other)
		if (health == NODE_DOWN && survey_answer_of(answers, other->id) != NULL)
			is_true &= !can_tell_that_runs(other, v);
	if (!is_true)
		sim_fail(s, "host %u wrongly calls node %u \"%s\"", on->at + 1, v->at + 1,
		         node_health_name(health));
}

static void check_recovery_refuses(struct sim_node *on)
{
	struct sim *s = on->sim;
	const struct survey *answers = admin_ask_for_recovery(on);
	unsigned stalled = 0;

	if (!raft_conf_is_member(&on->conf_now, on->id) ||
	    admin_judge_recovery(on, answers, &(struct rfs_err){0}) != 0)
		return;
	for (size_t i = 0; i < answers->n; i++)
		stalled += answers->nodes[i].has_accepted && !answers->nodes[i].hidden;
	if (2 * stalled > on->conf_now.n_voters + on->conf_now.n_old)
		sim_fail(s, "recover on host %u takes a silent majority for lost", on->at + 1);
	FOR_EACH_NODE (s, v)
		FOR_EACH_NODE (s, leader)
			if (survey_answer_of(answers, v->id) != NULL && node_leads(leader) &&
			    raft_get_status(v->raft).leader == leader->id && hears(v, leader))
				sim_fail(s,
				         "recover on host %u does not refuse, although node %u "
				         "follows node %u",
				         on->at + 1, v->at + 1, leader->at + 1);
}

/* ---- what raftctl says about the whole cluster ---- */

static bool is_on_other_side(const struct sim_node *on)
{
	FOR_EACH_NODE (on->sim, v)
		if (node_leads(v) && (on->up ? store_epoch(v->store) != store_epoch(on->store)
		                             : watch_epoch_of(v) != watch_epoch_of(on)))
			return true;
	return false;
}

/* Whether the leader has committed a change of the members that none of the answering nodes knows. */
static bool misses_membership_change(struct sim *s, const struct survey *answers)
{
	const struct wire_status *known = view_members(answers);

	FOR_EACH_NODE (s, v) {
		if (!node_leads(v))
			continue;
		const struct raft_status st = raft_get_status(v->raft);

		if (known->conf_index < st.conf_index && st.conf_index <= st.commit)
			return true;
	}
	return false;
}

/* Whether a node counts as working only because it does not probe its hanging disk. */
static bool misses_idle_hang(struct sim *s, const struct survey *answers)
{
	FOR_EACH_NODE (s, v)
		if (v->hung_until > s->now_us && view_health_of(answers, v->id) == NODE_WORKS &&
		    admin_may_overlook_fault(v))
			return true;
	return false;
}

static void take_verdict(struct sim_node *on, const struct survey *answers, struct claims *c)
{
	const struct tolerance t = tolerance_of_survey(answers);
	struct buf text = {0};

	tolerance_describe(&t, &text);
	sim_trace(on->sim, "host %u: %s", on->at + 1, (const char *)text.data);
	buf_free(&text);
	on->sim->totals.verdicts++;
	c->has_no_quorum |=
	        2 * t.connected <= t.voters && !t.is_partial &&
	        !(is_on_other_side(on) && EXCUSED(SIDES_ANSWER_APART)) &&
	        !(t.basis.may_be_outdated && misses_membership_change(on->sim, answers));
	if (t.takes_writes && !misses_idle_hang(on->sim, answers)) {
		c->takes_writes = true;
		c->failures = (unsigned)max_u64(c->failures, t.failures);
	}
	FOR_EACH_NODE (on->sim, v)
		check_node_health(on, answers, v);
}

static bool is_needed_for_majority(const struct survey *answers, raft_id id)
{
	struct view v;

	view_init(&v, answers);
	return view_find(&v, id) != NULL && !view_is_majority(&v, ~view_find(&v, id)->bit);
}

static void ask_on_host(struct sim_node *on, struct claims *c)
{
	const struct survey *answers = admin_ask(on, ~0u);

	take_verdict(on, answers, c);
	if (on->up && refusal_of_restart(answers, on->id, &(struct rfs_err){0}) == 0 &&
	    !(is_needed_for_majority(answers, on->id) && EXCUSED(TWO_VOTERS_NEED_EACH_OTHER)))
		c->may_restart |= 1u << on->at;
	/* A node's metrics also say whether the cluster is healthy, but they use only that node's own status. So also
	 * test the health verdict that is computed from that single status. */
	take_verdict(on, admin_ask(on, 1u << on->at), c);
	check_recovery_refuses(on);
}

/* ---- causing the failures that raftctl calls harmless ---- */

static uint64_t is_in_mask(const void *mask, raft_id id)
{
	return *(const unsigned *)mask >> (id - 1) & 1;
}

/* Whether the running nodes are a majority only together with one whose line comes and goes, or loses many packets. */
static bool needs_unsteady_line(struct sim *s)
{
	unsigned up = 0, steady = 0;

	FOR_EACH_NODE (s, v) {
		up |= (unsigned)v->up << v->at;
		steady |= (unsigned)(v->up && !admin_line_is_unsteady(v)) << v->at;
	}
	FOR_EACH_NODE (s, v)
		if (v->up && raft_conf_quorum(&v->conf_now, is_in_mask, &up) > 0 &&
		    raft_conf_quorum(&v->conf_now, is_in_mask, &steady) == 0)
			return true;
	return false;
}

/* Cut the power of the nodes in the mask `stopped`, and check that the others accept a write. The power
 * fails during an earlier write, so that the remaining logs may differ. */
static void check_survives(struct sim *s, unsigned stopped, const char *claim)
{
	propose_at_leaders(s, &(struct fs_op){FS_OP_LOCK_BREAK, .path = FS_STR("nothing")});
	admin_wait(s, rng_below(&s->admin->rng, 2 * s->plan.delay_max_us));
	FOR_EACH_NODE (s, v) {
		if ((stopped >> v->at & 1) == 0 || !v->up)
			continue;
		node_crash(v, END_POWER);
		v->absent = true;
		s->totals.tried_failures++;
	}
	if (!admin_write(s, WRITE_US, true) &&
	    !(stopped == 0 && needs_unsteady_line(s) && EXCUSED(UNSTEADY_LINE_CHANGES_QUORUM)))
		sim_fail(s, "no write succeeds without the nodes %#x, although %s", stopped, claim);
}

/* Choose up to `count` running nodes from the mask `among`. Prefer the leader, because its failure is the hardest to
 * survive. */
static unsigned choose_nodes(struct sim *s, unsigned among, unsigned count)
{
	struct rng *r = &s->admin->rng;
	unsigned chosen = 0;

	for (unsigned tries = 0; tries < 50 && node_set_count(chosen) < count; tries++) {
		const struct sim_node *v = &s->nodes[rng_below(r, s->plan.nodes)];

		if (v->up && (node_leads(v) || rng_permille(r, 300)))
			chosen |= among & 1u << v->at;
	}
	return chosen;
}

static void try_removal(struct sim *s)
{
	struct sim_node *v = &s->nodes[rng_below(&s->admin->rng, s->plan.nodes)];

	(void)admin_remove(admin_choose_host(s), v);
	if (!admin_write(s, WRITE_US, true))
		sim_fail(s, "the removal of node %u has stopped the cluster", v->at + 1);
}

void admin_check_claims(struct sim *s)
{
	const uint64_t trial = rng_below(&s->admin->rng, 8);
	struct claims c = {0};

	FOR_EACH_NODE (s, v)
		if (admin_host_of(v)->state == MACHINE_ON)
			ask_on_host(v, &c);
	FOR_EACH_NODE (s, v)
		if (c.has_no_quorum && admin_line_is_unsteady(v) &&
		    EXCUSED(UNSTEADY_LINE_CHANGES_QUORUM))
			c.has_no_quorum = false;
	if (c.has_no_quorum && admin_write(s, 500000, false))
		sim_fail(s, "a write succeeds, although a verdict says that there is no quorum");
	if (!c.takes_writes)
		return;
	if (trial == 0)
		try_removal(s);
	else if (trial < 3)
		check_survives(s, choose_nodes(s, c.may_restart, 1), "upgrade does not refuse");
	else
		check_survives(s, choose_nodes(s, ~0u, c.failures), "a verdict has promised it");
	admin_wait(s, ADMIN_SETTLE_US);
}

/* ---- a cluster without faults ---- */

struct sim_node *admin_find_warning(struct sim *s)
{
	const uint64_t first = rng_below(&s->admin->rng, s->plan.nodes);

	for (uint64_t i = first; i < first + s->plan.nodes; i++) {
		struct sim_node *v = &s->nodes[i % s->plan.nodes];
		struct verdict verdict;
		bool is_well;

		if (admin_host_of(v)->state != MACHINE_ON)
			continue;
		verdict_begin(&verdict, admin_ask(v, ~0u));
		is_well = !verdict.needs_doctor && verdict.tolerance.is_healthy &&
		          verdict.tolerance.failures == (verdict.tolerance.voters - 1) / 2 &&
		          json_array_size(verdict.warnings) ==
		                  (verdict.tolerance.voters == 2 ? 1u : 0u);
		if (!is_well && s->verbose)
			verdict_print(&verdict);
		verdict_end(&verdict);
		if (!is_well)
			return v;
	}
	return NULL;
}
