/* Checks the service's health while no version is being tested. The checks are frequent after a reload or a change of
 * health, and then become less and less frequent. */
#include "agent_priv.h"

/* If a new version broke a host's service, the host keeps its update slot (turns.h), which holds up the rolling update.
 * The host releases the slot once the service has worked for RECOVERY_PAUSES * health_pause_ms. */
#define RECOVERY_PAUSES 4u

void agent_note_reload(struct agent *a)
{
	a->watch.is_fresh = a->watch.is_hanging = false;
	a->watch.since_ms = sync_now_ms(a->s);
	a->watch.due_ms = a->s->mode == SYNC_FOREVER
	                          ? a->watch.since_ms + sync_health_pause_ms(a->s, 0, 0)
	                          : UINT64_MAX;
}

bool agent_order_check(struct agent *a)
{
	if (!a->watch.is_hanging)
		a->watch.due_ms = 0;
	return !a->watch.is_hanging;
}

static struct sync_finding examine_service(const struct agent *a)
{
	const struct sync_local *l = &a->local;
	struct sync_exam exam = {.purpose = SYNC_FOR_WATCH};
	struct sync_finding f;

	if (l->report.health == SYNC_BROKEN)
		exam.for_ms = RECOVERY_PAUSES * a->s->health_pause_ms;
	if (l->report.health != SYNC_HEALTHY)
		return sync_health_examine(l, exam);
	f = sync_health_confirm(l, SYNC_FOR_WATCH);
	/* Right after the agent starts, for example at boot, the service may still be starting. So repeat a failed
	 * health check for up to health_wait_ms. */
	exam.wait_ms = a->s->health_wait_ms;
	if (f.service == SYNC_SERVICE_IS_UNHEALTHY && !a->member.has_joined &&
	    l->report.good_copy != 0)
		f = sync_health_examine(l, exam);
	return f;
}

bool agent_check_service(struct agent *a)
{
	const struct sync_report *r = &a->local.report;
	const uint64_t begin_ms = sync_now_ms(a->s);
	uint64_t end_ms;

	if (a->watch.is_new || begin_ms < a->watch.due_ms || r->testing.id != 0)
		return a->watch.is_new;
	a->watch.finding = examine_service(a);
	end_ms = sync_now_ms(a->s);
	a->watch.is_fresh = true;
	a->watch.is_new =
	        !a->s->shell->must_stop(a->s->ctx) &&
	        (sync_phase_after(a->local.phase, sync_event_of(a->watch.finding.service)) !=
	                 a->local.phase ||
	         (r->health == SYNC_HEALTHY && r->untested[0] != '\0'));
	a->watch.is_hanging = !sync_service_works(a->watch.finding.service) &&
	                      end_ms - begin_ms >= a->s->health_every_ms;
	if (a->watch.is_new) {
		a->watch.age_ms = begin_ms - a->watch.since_ms;
		a->watch.since_ms = end_ms;
	}
	a->watch.due_ms =
	        end_ms + sync_health_pause_ms(a->s, end_ms - a->watch.since_ms, end_ms - begin_ms);
	return a->watch.is_new;
}

/* Whether a failure of the service is blamed on the version that this host runs. That is the case if the version passed
 * its test on this host, but the rollout of the version has not finished yet, and no other key was loaded later. */
static bool is_version_to_blame(const struct agent *a)
{
	const struct sync_report *r = &a->local.report;

	return r->turns > 0 && r->untested[0] == '\0' && r->good.id != 0 &&
	       r->good.id != r->settled.id && r->good_copy != r->settled_copy &&
	       !sync_is_settled(&a->member.board, r->good.id) &&
	       a->s->shell->has_reloaded_last(a->s->ctx);
}

enum round_outcome agent_judge_service(struct agent *a)
{
	const struct sync_finding *f = &a->watch.finding;
	enum sync_event event = sync_event_of(f->service);
	const bool falls_sick = event == SYNC_FAILS && a->local.phase == SYNC_IS_HEALTHY;
	struct sync_trial t = {&a->local, .warn = agent_warn, .ctx = a, .why = f->why};
	int rc;

	if (!a->watch.is_new)
		return ROUND_OK;
	a->watch.is_new = false;
	if (!falls_sick || !is_version_to_blame(a)) {
		if (falls_sick && a->watch.age_ms < a->local.probation_ms)
			event = SYNC_IS_HARMED;
		else if (falls_sick)
			a->local.probation_ms = 0;
		sync_health_note(&a->local, event, f->why.msg);
		return ROUND_OK;
	}
	(void)rfs_err_prefix(&t.why, "the version passed its test, but the service then failed");
	sync_health_note_late_failure(&a->local,
	                              a->watch.age_ms + RECOVERY_PAUSES * a->s->health_pause_ms);
	a->may_repeat = false;
	rc = sync_trial_revoke(&t, a->head.version.seen, &a->error);
	agent_note_reload(a);
	return rc == 0 ? ROUND_AGAIN : ROUND_FAULT;
}
