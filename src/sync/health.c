#include "health.h"

#include <errno.h>
#include "../base/minmax.h"

/* Health checks become less frequent over time. The pause between them is the time since the last reload or change of
 * health, divided by this number. */
#define AGE_FRACTION 8u

int sync_run_step(const struct sync_local *l, enum sync_step step, enum sync_purpose purpose,
                  struct rfs_err *err)
{
	const bool is_trial = purpose == SYNC_FOR_TRIAL;
	struct sync_version v = is_trial ? l->report.testing : l->report.good;

	/* Give this step's command the same version number that the last reload command received. A health check may
	 * compare the number that it receives with the version that the service has loaded. */
	if (!is_trial && l->report.loaded_number != 0)
		v.number = l->report.loaded_number;
	return l->s->shell->run(l->s->ctx, step, is_trial ? l->next_copy : l->report.good_copy, &v,
	                        purpose, err);
}

static struct sync_finding check_once(const struct sync_local *l, enum sync_purpose purpose)
{
	struct sync_finding f = {0};

	f.service = l->s->shell->get_service(l->s->ctx, purpose, &f.why);
	if (f.service == SYNC_SERVICE_RUNS ||
	    (f.service == SYNC_SERVICE_IS_UNKNOWN && l->s->has_health_check))
		f.service = sync_run_step(l, SYNC_HEALTH, purpose, &f.why) == 0
		                    ? SYNC_SERVICE_RUNS
		                    : SYNC_SERVICE_IS_UNHEALTHY;
	if (l->phase == SYNC_IS_CUT_OFF && purpose != SYNC_FOR_TRIAL &&
	    sync_service_works(f.service))
		f.service = l->s->shell->check_reach(l->s->ctx, &f.why) == 0
		                    ? SYNC_SERVICE_RUNS
		                    : SYNC_SERVICE_IS_UNHEALTHY;
	return f;
}

/* Wait for health_pause_ms. Returns false if the agent was asked to stop or abort. */
static bool pause_between_checks(const struct sync_settings *s, enum sync_purpose purpose)
{
	const uint64_t end_ms = sync_now_ms(s) + s->health_pause_ms;

	while (!(purpose == SYNC_FOR_WATCH ? s->shell->must_stop : s->shell->must_abort)(s->ctx)) {
		const uint64_t now_ms = sync_now_ms(s);

		if (now_ms >= end_ms)
			return true;
		s->shell->wait(s->ctx, end_ms - now_ms);
	}
	return false;
}

/* Check the service repeatedly, because an early result can mislead. Just after a restart, a good service can still
 * fail the check. Just after a reload, a service can still be running its old configuration. */
struct sync_finding sync_health_examine(const struct sync_local *l, struct sync_exam exam)
{
	const struct sync_settings *s = l->s;
	const uint64_t begin_ms = sync_now_ms(s);
	uint64_t failed_ms = begin_ms;
	bool has_worked = false;
	struct sync_finding f;

	if (exam.for_ms > 0 && s->has_health_check)
		(void)pause_between_checks(s, exam.purpose);
	do {
		f = check_once(l, exam.purpose);
		if (f.service == SYNC_SERVICE_IS_UNKNOWN)
			return f;
		if (f.service == SYNC_SERVICE_RUNS) {
			if (sync_now_ms(s) - failed_ms >= exam.for_ms)
				return f;
			has_worked = true;
			continue;
		}
		failed_ms = sync_now_ms(s);
		if (has_worked || failed_ms - begin_ms >= exam.wait_ms)
			return f;
	} while (pause_between_checks(s, exam.purpose));
	if (exam.purpose == SYNC_FOR_TRIAL) {
		f.service = SYNC_SERVICE_IS_UNHEALTHY;
		(void)rfs_err_set(&f.why, -EINTR, "the health check was interrupted");
	}
	return f;
}

struct sync_finding sync_health_confirm(const struct sync_local *l, enum sync_purpose purpose)
{
	const uint64_t begin_ms = sync_now_ms(l->s);
	const struct sync_finding f = check_once(l, purpose);

	if (sync_service_works(f.service) || sync_now_ms(l->s) - begin_ms >= l->s->health_every_ms)
		return f;
	return pause_between_checks(l->s, purpose) ? check_once(l, purpose) : f;
}

uint64_t sync_health_pause_ms(const struct sync_settings *s, uint64_t age_ms, uint64_t check_ms)
{
	return clamp_u64(2 * s->health_pause_ms, max_u64(age_ms / AGE_FRACTION, check_ms),
	                 s->health_every_ms);
}

void sync_health_note_late_failure(struct sync_local *l, uint64_t age_ms)
{
	l->probation_ms = max_u64(l->probation_ms, 2 * age_ms);
}

enum sync_event sync_event_of(enum sync_service service)
{
	if (sync_service_works(service))
		return SYNC_WORKS;
	return service == SYNC_SERVICE_IS_STOPPED ? SYNC_STOPS : SYNC_FAILS;
}

/* This function updates the symptom in the host's status report only when the health changes. Otherwise, if the error
 * text of a health check differed each time, the report would be rewritten after every check. */
void sync_health_note(struct sync_local *l, enum sync_event event, const char *symptom)
{
	static const char *const words[] = {[SYNC_HEALTHY] = "works again",
	                                    [SYNC_SICK] = "is sick: ",
	                                    [SYNC_BROKEN] = "is broken: ",
	                                    [SYNC_STOPPED] = "is stopped: "};
	struct sync_report *r = &l->report;
	enum sync_health health;

	l->phase = sync_phase_after(l->phase, event);
	health = sync_phase_health(l->phase);
	if (event == SYNC_WORKS)
		r->untested[0] = '\0';
	if (r->health == health)
		return;
	r->health = health;
	sync_set_message(r->symptom, health != SYNC_HEALTHY ? symptom : "");
	l->s->shell->log_health_output(l->s->ctx);
	sync_log(l->s, health != SYNC_HEALTHY, "the service %s%s", words[health], r->symptom);
}
