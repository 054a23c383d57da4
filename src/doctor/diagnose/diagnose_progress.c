/* Checks that each member keeps applying the log. The other checks look for known causes of failure. This one finds a
 * node that responds, but is stuck for some other reason. */
#include "../../base/log.h"
#include "../../client/health/tolerance.h"
#include "../../status/catch_up.h"
#include "advice.h"

static uint64_t stood_ms_of(const struct facts *f, raft_id id)
{
	for (size_t i = 0; i < f->n_progress; i++)
		if (f->progress[i].id == id)
			return f->progress[i].stood_ms;
	return 0;
}

static bool is_empty_and_cut_off(const struct survey *s, const struct survey_node *n)
{
	return n->status.last == 0 && view_health_of(s, n->at.id) == NODE_CUT_OFF;
}

static void advise_for_stuck_node(struct diagnosis *d, const struct survey_node *n)
{
	const struct facts *f = d->facts;
	const struct node_facts *own = facts_own_node(f, n->at.id);
	const struct survey_node *leader = facts_answer_of(f, view_members(f->survey)->node_id);

	if (own == NULL) {
		advise_doctor_on(d, n);
		return;
	}
	/* The network was already checked. So if an empty node has no contact with the leader, the leader must be
	 * ignoring it because it has lost its data. */
	if (is_empty_and_cut_off(d->survey, n) && diagnose_can_rebuild(d, own)) {
		advise_rebuild(d, own);
		return;
	}
	advise_log(d, &own->unit, "raftd");
	if (n->status.disk_hangs)
		ADVISE(d, STEP_CHECK_DISK);
	ONLY_IF(d->report, IF_LOG_SHOWS_NO_CAUSE);
	advise_node_restart(d, own);
	if (leader != NULL && leader != n) {
		ONLY_IF(d->report, IF_NODE_STAYS_STUCK);
		report_task(d->report, STEP_EXAMINE, "read the log of the leader, on %s",
		            leader->at.host);
		if (diagnose_can_rebuild(d, own))
			advise_rebuild(d, own);
	}
}

static void check_member(struct diagnosis *d, const struct survey_node *n)
{
	const struct survey *s = d->survey;
	const enum node_health health = view_health_of(s, n->at.id);
	const uint64_t stood_ms = stood_ms_of(d->facts, n->at.id);
	const struct catch_up c = catch_up_of(s, n->at.id);
	const bool is_empty = is_empty_and_cut_off(s, n);
	char how_far[CATCH_UP_TEXT_BYTES];

	if (is_empty)
		report_add(d->report, FINDING_PROBLEM, "node %llu has no data, and receives none",
		           ull(n->at.id));
	else if (health != NODE_WORKS && health != NODE_CATCHING_UP && health != NODE_ROLLED_BACK)
		report_add(d->report, FINDING_PROBLEM, "node %llu is making no progress: %s",
		           ull(n->at.id), node_health_name(health));
	else if (stood_ms >= FACTS_STUCK_MS)
		report_add(d->report, FINDING_PROBLEM,
		           "node %llu has made no progress for %llu s: %s", ull(n->at.id),
		           ull(stood_ms / 1000), catch_up_describe(&c, how_far));
	else
		return;
	if (health == NODE_CUT_OFF && !is_empty)
		report_about(d->report, TOPIC_CUT_OFF, node_ids_of(n->at.id));
	advise_for_stuck_node(d, n);
}

void diagnose_progress(struct diagnosis *d)
{
	const struct survey *s = d->survey;
	const struct wire_status *st = view_members(s);

	if (d->report->n_problems > 0 || !d->has_quorum) {
		report_add(d->report, FINDING_SKIPPED, "%s",
		           d->report->n_problems > 0 ? "see the problem above"
		                                     : "there is no majority");
		return;
	}
	for (size_t i = 0; i < st->n_members; i++)
		if (survey_answer_of(s, st->members[i].id) != NULL)
			check_member(d, survey_answer_of(s, st->members[i].id));
	if (d->report->n_problems == 0)
		report_add(d->report, FINDING_OK, "every node is up to date or catching up");
}
