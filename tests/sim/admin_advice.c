/* Reads the report of `raftctl doctor` as an administrator would, and follows its advice from host to host until the
 * cluster is healthy. */
#include <errno.h>
#include "../../src/client/health/tolerance.h"
#include "../../src/raft/conf.h"
#include "admin_visit.h"
#include "splits.h"

#define VISITS_MAX 80

/* ---- reading doctor's report ---- */

/* A mask of topics, and the mask of all. */
#define TOPIC(name) (1u << TOPIC_##name)
#define ANY_TOPIC   (~0u)

/* Returns the first finding in doctor's report that has this `result` and one of the `topics`, or NULL. */
static const struct finding *find_first(const struct report *r, enum finding_result result,
                                        unsigned topics)
{
	for (size_t i = 0; i < r->n_findings; i++) {
		const struct finding *f = &r->findings[i];
		const bool needs_host_facts = f->check == CHECK_MOUNT ||
		                              f->check == CHECK_BACKUPS || f->check == CHECK_CLOCK;

		if (f->result == result && (topics >> f->topic & 1) != 0 &&
		    !(needs_host_facts && EXCUSED(DOCTOR_LACKS_HOST_FACTS)))
			return f;
	}
	return NULL;
}

static bool is_for_all_hosts(const struct step *step)
{
	return step->kind == STEP_DOCTOR_THERE && step->on.node == 0;
}

/* Whether the step needs "a host whose node works", and there is none. The steps after it need its token. */
static bool gets_no_token(struct visit *w, const struct step *step)
{
	return (step->kind == STEP_GET_TOKEN || step->kind == STEP_GET_TOKEN_ON_KEPT_SIDE) &&
	       visit_lacks_working_host(w);
}

static bool runs_rebuild(const struct step *step)
{
	return step->kind == STEP_REBUILD || step->kind == STEP_REBUILD_THERE ||
	       step->kind == STEP_ADD_OR_STOP_NODE;
}

/* Whether a rebuild that was killed had already done its work. The second run then refuses, if the other voters need the
 * node. */
static bool was_rebuilt_before_kill(const struct sim_node *v)
{
	const struct sim_node *leader = admin_find_leader(v->sim);

	return v->sim->admin->is_impatient && v->up && leader != NULL &&
	       raft_conf_is_voter(&leader->conf_now, v->id);
}

bool visit_excuses_failure(const struct visit *w, const struct step *step)
{
	const struct admin_failure *f = &w->on->sim->admin->failure;

	if (step->kind == STEP_MERGE)
		return (f->code == RFS_EPRECONDITION && EXCUSED(ADVICE_CANNOT_FORESEE)) ||
		       (f->code == -EDQUOT && EXCUSED(ADMIN_REMOVES_QUOTAS));
	if (f->code != RFS_ENOQUORUM || f->emptied == NULL)
		return false;
	if (runs_rebuild(step) && was_rebuilt_before_kill(f->emptied))
		return true;
	return (w->firewalled >> f->emptied->at & 1) != 0 && EXCUSED(ADVICE_CANNOT_FORESEE);
}

/* Returns false if the remaining steps must be skipped. */
static bool follow_step(struct visit *w, const struct advice *a)
{
	struct sim *s = w->on->sim;

	/* The nodes must notice that the previous step has stopped one of them. */
	if (a->step.kind == STEP_TAKE_OVER && !a->begins_branch)
		admin_wait(s, ADMIN_SETTLE_US);
	s->admin->failure = (struct admin_failure){0};
	w->firewalled = 0;
	FOR_EACH_NODE (s, v)
		w->firewalled |= admin_host_of(v)->cuts;
	return visit_carry_out(w, a) && !gets_no_token(w, &a->step);
}

static void follow_steps(struct visit *w)
{
	const struct advice *steps = w->finding->steps, *end = steps + w->finding->n_steps;
	bool applies = true, asks_all_hosts = false;

	/* For a node that a split has stopped, doctor offers two alternatives, and only the second has a condition. If
	 * that condition holds, skip the steps of the first alternative. */
	for (const struct advice *a = steps; a < end; a++)
		if (a->only_if.kind == IF_KEEPING_LOSING_SIDE && visit_holds(w, a))
			applies = false;

	for (const struct advice *a = steps; a < end; a++) {
		if (a->begins_branch && a->only_if.kind != IF_NONE) {
			applies = visit_holds(w, a);
			sim_trace(w->on->sim, "  only if %s: %s", a->condition,
			          applies ? "yes" : "no");
		}
		if (!applies)
			continue;
		asks_all_hosts |= is_for_all_hosts(&a->step);
		if (!follow_step(w, a))
			break;
	}
	/* Doctor runs on one host at a time, so other hosts are visited only if this visit has changed nothing. */
	if (asks_all_hosts && !w->has_acted)
		FOR_EACH_NODE (w->on->sim, v)
			visit_host(w, v);
	FOR_EACH_NODE (w->on->sim, v)
		if ((w->stopped >> v->at & 1) != 0)
			admin_start_node(v);
}

/* On a host whose certificate is revoked, doctor first advises running the node until it hears from the other side of a
 * split. Do so, and return whether the node has learned of the split and stopped serving. */
static bool learns_of_split(struct visit *w)
{
	if (w->finding->topic != TOPIC_REVOKED_SERVER || w->on->sim->n_splits == 0)
		return false;
	admin_start_node(w->on);
	admin_wait(w->on->sim, 2 * PAUSE_US);
	return splits_read_fence(w->on).has_stopped && !splits_read_fence(w->on).will_follow;
}

/* Doctor says that `v` is no longer a member. Check that some leader really does not have `v` as a member. Ignore a
 * leader from an earlier recovery than that of `v`: its side is about to stop, so its member list proves nothing. */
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

/* Check what doctor's finding claims. This is needed because the repair may succeed even after a misleading finding. */
static void check_finding(const struct visit *w, const struct report *report)
{
	struct sim *s = w->on->sim;

	switch (w->finding->topic) {
	case TOPIC_LEFT_OUT: check_is_left_out(w->on); break;
	case TOPIC_CUT_OFF:
		FOR_EACH_NODE (s, v)
			if (is_named(w, v) && v->up && raft_get_status(v->raft).last.index == 0)
				sim_fail(s, "doctor does not say that node %u has no data",
				         v->at + 1);
		break;
	case TOPIC_OUTSIDER:
		if (find_first(report, FINDING_PROBLEM, TOPIC(NO_QUORUM)) != NULL)
			sim_fail(s, "doctor puts a node that was left out before the lost quorum");
		break;
	case TOPIC_OTHER:
	case TOPIC_NO_QUORUM:
	case TOPIC_REVOKED_SERVER:
	case TOPIC_SPLIT_BRAIN:
	case TOPIC_OPEN_SPLIT:
	case TOPIC_UNMERGED_CHANGES: break;
	}
}

/* Run doctor, and follow its advice for the first problem only, as the manual tells users to. Returns whether doctor
 * has reported a problem. */
static bool solve_first_problem(struct visit *w)
{
	const struct survey *answers = &w->on->sim->admin->survey;
	struct report report = {0};
	const struct finding *finding;
	bool has_problem;

	admin_run_doctor(w->on, &report);
	for (const struct survey_node *n = answers->nodes; n < answers->nodes + answers->n; n++)
		w->missing |= !n->hidden && n->status.last == 0 ? 1u << (n->at.id - 1) : 0;
	finding = find_first(&report, FINDING_PROBLEM, ANY_TOPIC);
	if (finding == NULL)
		finding = find_first(&report, FINDING_WARNING,
		                     TOPIC(SPLIT_BRAIN) | TOPIC(UNMERGED_CHANGES));
	if (finding == NULL)
		finding = find_first(&report, FINDING_WARNING, TOPIC(OPEN_SPLIT));
	sim_trace(w->on->sim, "doctor on host %u: %s", w->on->at + 1,
	          finding != NULL ? finding->text : "no problem");
	w->finding = finding;
	has_problem = finding != NULL;
	if (has_problem) {
		check_finding(w, &report);
		w->on->sim->totals.advised++;
		if (!learns_of_split(w))
			follow_steps(w);
	}
	w->finding = NULL;
	report_clear(&report);
	return has_problem;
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

/* If the cluster is healthy, add back one of the hosts that were removed from it. Returns whether there was such a
 * host. */
static bool add_one_host(struct sim_node *on)
{
	struct sim *s = on->sim;
	struct sim_node *spare = visit_find_spare_machine(s, false);

	if (visit_has_two_voters(s)) /* `status` warns if one of them is the witness */
		visit_promote_second_server(s);
	if (!tolerance_of_survey(admin_ask(on, ~0u)).is_healthy)
		return false;
	FOR_EACH_NODE (s, v) {
		if (admin_host_of(v)->state >= MACHINE_LOST || v->up || !admin_is_expelled(v))
			continue;
		admin_start_node(v);
		if (!v->up) /* the node could not start, because its disk is damaged or full */
			(void)admin_leave(v, true);
		return true;
	}
	if (spare == NULL && visit_find_spare_machine(s, true) != NULL)
		visit_promote_second_server(s);
	if (spare == NULL && visit_has_two_voters(s))
		spare = visit_find_spare_machine(s, true);
	if (spare != NULL)
		(void)admin_join(spare, false);
	return spare != NULL;
}

/* Whether the node `id` is a voter, or a member that is not waiting for a promotion. The latter is a standby, or the
 * witness after a switchover. */
static bool has_final_role(const struct raft_conf *conf, raft_id id)
{
	return raft_conf_is_voter(conf, id) ||
	       (raft_conf_is_member(conf, id) && !raft_conf_member(conf, id)->promote);
}

/* Give the leader time to promote new nodes to voters. The absence of warnings does not prove that it has done so: a
 * new node that has just caught up causes no warning, although it has no vote yet. */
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
