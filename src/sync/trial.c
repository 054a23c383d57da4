#include "trial.h"

#include <errno.h>
#include <inttypes.h>
#include "../base/check.h"
#include "../base/minmax.h"

/* By default, the service must stay healthy after a reload for HEALTH_FOR_MS, plus the duration of the --check command.
 * That duration is an estimate of how long the service needs to parse the new files. */
#define HEALTH_FOR_MS 1000u

static uint64_t choose_health_for_ms(const struct sync_settings *s, uint64_t check_ms)
{
	return s->health_for_ms != UINT64_MAX ? s->health_for_ms : HEALTH_FOR_MS + check_ms;
}

static enum sync_service get_unit(const struct sync_trial *t, enum sync_purpose purpose)
{
	return t->local->s->shell->get_service(t->local->s->ctx, purpose, &(struct rfs_err){0});
}

/* Whether sync has ended the unit, and must therefore start it. A unit that failed before the host had its first version
 * is started too, because it lacked its files. */
static bool must_start(const struct sync_trial *t, enum sync_service unit)
{
	const struct sync_local *l = t->local;
	const bool ran_before = t->has_reloaded && t->unit == SYNC_SERVICE_RUNS;

	if (unit == SYNC_SERVICE_IS_STOPPED)
		return ran_before && !l->s->shell->must_stop(l->s->ctx);
	if (unit == SYNC_SERVICE_HAS_FAILED && l->report.good.id == 0)
		return true;
	return sync_unit_is_down(unit) && (ran_before || sync_phase_owns_failure(l->phase));
}

/* Whether the reload command must not run, because it may start a unit that sync has not ended. It does run for a
 * failed unit if there is a new version, which may be the fix. */
static bool must_stay_down(const struct sync_trial *t, enum sync_service unit)
{
	const struct sync_report *r = &t->local->report;

	if (unit == SYNC_SERVICE_HAS_FAILED && r->testing.id != 0 && r->testing.id != r->good.id)
		return false;
	return sync_unit_is_down(unit) && !must_start(t, unit);
}

/* Whether the service may fail only because its host is shutting down. */
static bool is_shutting_down(const struct sync_trial *t, enum sync_service unit)
{
	const struct sync_settings *s = t->local->s;

	return s->shell->must_stop(s->ctx) && !s->shell->must_abort(s->ctx) &&
	       (unit == SYNC_SERVICE_IS_STOPPED || unit == SYNC_SERVICE_IS_UNKNOWN);
}

static int start_unit(const struct sync_settings *s, struct rfs_err *err)
{
	sync_log(s, false, "starting the service");
	return s->shell->start_service(s->ctx, err);
}

/* Run the user's reload command, and start the systemd unit if necessary. The command runs even if the unit is down,
 * because it may do more than reload the service. */
static int reload_or_start(const struct sync_trial *t, enum sync_purpose purpose,
                           struct rfs_err *err)
{
	const int rc = sync_run_step(t->local, SYNC_RELOAD, purpose, err);
	enum sync_service unit;

	if (purpose == SYNC_FOR_TRIAL && !sync_unit_is_down(t->unit))
		return rc;
	unit = get_unit(t, purpose);
	if (must_start(t, unit))
		return start_unit(t->local->s, err);
	/* The unit was down before the test, which may be why the reload failed. systemd or an administrator has
	 * started the unit since then, so retry the reload. */
	if (rc != 0 && purpose == SYNC_FOR_TRIAL && unit == SYNC_SERVICE_RUNS)
		return sync_run_step(t->local, SYNC_RELOAD, purpose, err);
	return rc;
}

/* Call this before the first reload of a test, with t->unit up to date. A service that is down, or has no files, has
 * nothing to lose. */
static void begin_reload(const struct sync_trial *t)
{
	const bool is_harmless =
	        t->is_trusted || sync_unit_is_down(t->unit) || t->local->report.good_copy == 0;

	if (sync_unit_is_down(t->unit))
		sync_health_note(t->local, sync_event_of(t->unit), t->why.msg);
	sync_health_note(t->local, is_harmless ? SYNC_LOADS_PROVEN : SYNC_LOADS_UNPROVEN,
	                 t->why.msg);
}

static void record_failure(struct sync_trial *t)
{
	struct sync_report *r = &t->local->report;

	sync_report_add_failure(r, r->testing.id, r->test_index, t->why.msg);
	if (t->has_reloaded)
		r->suspect = r->testing.id;
	sync_log(t->local->s, true, "version %" PRIu64 " has failed: %s", r->testing.number,
	         t->why.msg);
	if (t->warn != NULL)
		t->warn(t->ctx);
}

/* ---- the rollback ---- */

static struct sync_finding examine_old_files(const struct sync_trial *t)
{
	const struct sync_local *l = t->local;
	const struct sync_exam exam = {SYNC_FOR_ROLLBACK,
	                               l->report.health == SYNC_HEALTHY ? l->s->health_wait_ms : 0,
	                               t->health_for_ms};
	struct sync_finding f = sync_health_examine(l, exam);

	/* The bad version can still crash the service after the rollback's reload has returned. Start the unit again in
	 * that case. */
	if (must_start(t, f.service) && start_unit(l->s, &f.why) == 0)
		f = sync_health_examine(l, exam);
	return f;
}

/* Whether the new version harmed a service whose health check was already failing. The service counts as harmed if its
 * systemd unit ran before the test and is down after the rollback. It also counts as harmed if the reload succeeded for
 * the new version, but failed for the last good version during the rollback. Always false with t->is_trusted, which is
 * set, for example, if the version passed on another host. */
static bool has_got_worse(const struct sync_trial *t, enum sync_service unit, bool refuses_reload)
{
	return !t->is_trusted &&
	       ((t->unit == SYNC_SERVICE_RUNS && sync_unit_is_down(unit)) ||
	        (t->has_taken_reload && refuses_reload && t->local->report.good_copy != 0));
}

/* Reload the service with the last good version, and check it. Returns the result of the reload. */
static int reload_old_files(const struct sync_trial *t, struct rfs_err *err)
{
	struct sync_local *l = t->local;
	const enum sync_service unit = get_unit(t, SYNC_FOR_ROLLBACK);
	struct sync_finding f = {0};
	int rc;

	if (must_stay_down(t, unit))
		return 0;
	l->report.loaded_number = 0;
	rc = reload_or_start(t, SYNC_FOR_ROLLBACK, err);
	if (rc != 0)
		f = (struct sync_finding){SYNC_SERVICE_IS_UNHEALTHY, *err};
	if (unit != SYNC_SERVICE_IS_UNKNOWN || l->phase == SYNC_IS_CUT_OFF ||
	    (l->s->has_health_check && sync_has_report(l->s)))
		f = examine_old_files(t);
	else if (l->report.good_copy == 0)
		return rc; /* no earlier version exists, so the service may never have worked */
	if (sync_service_works(f.service))
		sync_health_note(l, SYNC_WORKS, "");
	else if (!is_shutting_down(t, get_unit(t, SYNC_FOR_ROLLBACK)))
		sync_health_note(l,
		                 has_got_worse(t, f.service, rc != 0) ? SYNC_IS_HARMED : SYNC_FAILS,
		                 f.why.msg);
	return rc;
}

static int roll_back(const struct sync_trial *t, bool must_reload, struct rfs_err *err)
{
	const struct sync_local *l = t->local;
	const int rc = l->s->shell->show(l->s->ctx, l->report.good_copy, false, err);
	struct rfs_err reload = {0};

	if (rc != 0 || !must_reload)
		return rc;
	if (reload_old_files(t, &reload) != 0)
		sync_log(l->s, true, "restored the previous files, but %s", reload.msg);
	else if (l->report.good.id != 0)
		sync_log(l->s, false, "rolled back to version %" PRIu64, l->report.good.number);
	return 0;
}

static int end_test(struct sync_local *l, struct rfs_err *err)
{
	sync_health_note(l, SYNC_TEST_ENDS, "the service was not checked after the rollback");
	if (l->phase == SYNC_IS_IN_DOUBT) /* for sync_phase_of_report() */
		l->report.suspect = 0;
	l->report.testing = (struct sync_version){0};
	sync_local_drop_next(l);
	return sync_local_save(l, err);
}

int sync_trial_recover(struct sync_local *l, struct rfs_err *err)
{
	struct sync_report *r = &l->report;
	const struct sync_failure *known = sync_report_failure(r, r->testing.id);
	struct sync_trial t = {l, .health_for_ms = choose_health_for_ms(l->s, 0)};
	int rc;

	if (r->testing.id != 0 && r->testing.id != r->good.id &&
	    (known == NULL || known->index != r->test_index)) {
		(void)rfs_err_set(&t.why, -EINTR, SYNC_LOST_IN_TEST);
		record_failure(&t);
	}
	rc = roll_back(&t, r->testing.id != 0 && l->s->mode != SYNC_PREPARE, err);
	/* `raftctl sync --prepare` restores the old files without a reload, so the service may still run the version
	 * that failed. Leave report.testing set, so that the next `raftctl sync` reloads the service. */
	if (rc != 0 || r->testing.id == 0 || (l->s->mode == SYNC_PREPARE && r->good_copy != 0))
		return rc;
	return end_test(l, err);
}

int sync_trial_reload(struct sync_local *l, struct rfs_err *err)
{
	struct sync_trial t = {l, .is_trusted = true, .has_reloaded = true,
	                       .health_for_ms = choose_health_for_ms(l->s, 0)};
	int rc = sync_local_save(l, err);

	t.unit = l->s->shell->get_service(l->s->ctx, SYNC_FOR_ROLLBACK, &t.why);
	if (rc == 0) /* the files may have been edited again while the host waited */
		rc = l->s->shell->repair_dir(l->s->ctx, err);
	if (rc == 0) {
		begin_reload(&t);
		rc = reload_old_files(&t, err);
	}
	if (rc == 0 && sync_unit_is_down(t.unit) && l->s->shell->has_running_part(l->s->ctx))
		l->report.is_edited = SYNC_RELOAD_IS_PENDING;
	else if (rc == 0)
		l->report.is_edited = 0;
	(void)end_test(l, &(struct rfs_err){0}); /* the agent saves the report again */
	return rc;
}

int sync_trial_revoke(struct sync_trial *t, uint64_t index, struct rfs_err *err)
{
	struct sync_local *l = t->local;
	struct sync_report *r = &l->report;
	int rc;

	rfs_check(r->testing.id == 0 && r->good.id != 0 && r->good_copy != r->settled_copy);
	sync_local_drop_next(l);
	r->testing = r->good;
	r->suspect = r->good.id;
	r->test_index = max_u64(r->test_index, index);
	l->s->shell->log_health_output(l->s->ctx);
	if (r->settled_copy == 0) { /* there is no version to roll back to */
		sync_health_note(l, SYNC_IS_HARMED, t->why.msg);
		record_failure(t);
		return end_test(l, err);
	}
	sync_health_note(l, SYNC_LOADS_PROVEN, "");
	l->next_copy = r->good_copy;
	r->good = r->settled;
	r->good_copy = r->settled_copy;
	t->health_for_ms = choose_health_for_ms(l->s, 0);
	(void)sync_local_save(l, err); /* a failing disk must not prevent the rollback */
	record_failure(t);
	rc = roll_back(t, true, err);
	return rc != 0 ? rc : end_test(l, err);
}

/* ---- testing a version ---- */

/* Whether the version under test is blamed if the service fails. A unit that was down may refuse any reload. In a
 * rolling update, the service must also have been healthy, unless no version has passed on any host yet. */
static bool has_vote(const struct sync_trial *t)
{
	const struct sync_report *r = &t->local->report;

	if (sync_unit_is_down(t->unit))
		return r->turns == 0 && must_start(t, t->unit);
	return r->turns == 0 || r->health == SYNC_HEALTHY || t->is_very_first;
}

/* End the test of a unit that was stopped meanwhile. The unit stays down. The version may still have harmed the service,
 * so the host keeps its slot. */
static enum sync_verdict give_up_on_stopped_unit(struct sync_trial *t)
{
	t->unit = SYNC_SERVICE_IS_STOPPED;
	sync_health_note(t->local, SYNC_STOPS, t->why.msg);
	return SYNC_UNDECIDED;
}

static enum sync_verdict judge_failing_service(struct sync_trial *t)
{
	const struct sync_settings *s = t->local->s;
	const enum sync_service unit = get_unit(t, SYNC_FOR_TRIAL);

	s->shell->log_health_output(s->ctx);
	if (is_shutting_down(t, unit))
		return SYNC_UNDECIDED;
	if (t->has_taken_reload && s->shell->was_stopped_by_user(s->ctx))
		return give_up_on_stopped_unit(t);
	if (has_vote(t) || has_got_worse(t, unit, false))
		return SYNC_FAILED;
	(void)rfs_err_prefix(&t->why, "the service was already failing, and still fails");
	/* The reload failed, so the unit still runs its old configuration. Do not keep files that the service refuses
	 * to load, because a later rollback to them would fail. */
	if (unit == SYNC_SERVICE_RUNS && !t->has_taken_reload)
		return SYNC_NO_CURE;
	return t->is_trusted && !s->shell->must_abort(s->ctx) ? SYNC_DELIVERED : SYNC_NO_CURE;
}

static bool passes_finding(struct sync_trial *t, struct sync_finding f)
{
	t->why = f.why;
	return sync_service_works(f.service);
}

static bool checks_reach(const struct sync_settings *s)
{
	return s->has_reload || s->turns > 0;
}

static bool reaches_cluster(struct sync_trial *t)
{
	const struct sync_settings *s = t->local->s;

	return !checks_reach(s) || s->shell->check_reach(s->ctx, &t->why) == 0;
}

/* The service has passed its test, and fails `age_ms` later. If its unit is stopped, an administrator has probably done
 * that. But systemd reports the same when a forking daemon dies, so the host keeps its slot. */
static enum sync_verdict judge_failing_canary(struct sync_trial *t, uint64_t age_ms)
{
	const struct sync_settings *s = t->local->s;
	const enum sync_service unit = get_unit(t, SYNC_FOR_TRIAL);

	s->shell->log_health_output(s->ctx);
	if (is_shutting_down(t, unit))
		return SYNC_UNDECIDED;
	if (unit == SYNC_SERVICE_IS_STOPPED)
		return give_up_on_stopped_unit(t);
	sync_health_note_late_failure(t->local, t->health_for_ms + age_ms);
	return SYNC_FAILED;
}

static enum sync_verdict run_as_canary(struct sync_trial *t)
{
	const struct sync_settings *s = t->local->s;
	const uint64_t begin_ms = sync_now_ms(s);
	enum sync_advice advice = SYNC_GO_ON;

	sync_log(s, false,
	         "this host is the canary for the version under test, and monitors the service for "
	         "up to %g s",
	         (double)t->canary_ms / 1000);
	for (uint64_t age_ms = 0; age_ms < t->canary_ms && advice != SYNC_END_EARLY;) {
		advice = t->attend(
		        t->ctx, min_u64(t->canary_ms - age_ms, sync_health_pause_ms(s, age_ms, 0)));
		age_ms = sync_now_ms(s) - begin_ms;
		if (advice == SYNC_CALL_OFF) {
			(void)rfs_err_set(&t->why, -EINTR, "its test was cancelled");
			return SYNC_UNDECIDED;
		}
		if (!passes_finding(t, sync_health_confirm(t->local, SYNC_FOR_TRIAL)))
			return judge_failing_canary(t, age_ms);
		if (advice == SYNC_NO_ANSWER && !reaches_cluster(t))
			return SYNC_CUT_OFF;
	}
	return reaches_cluster(t) ? SYNC_PASSED : SYNC_CUT_OFF;
}

static enum sync_verdict load_and_examine(struct sync_trial *t)
{
	const struct sync_settings *s = t->local->s;
	const struct sync_exam exam = {SYNC_FOR_TRIAL, s->health_wait_ms, t->health_for_ms};
	enum sync_verdict verdict = SYNC_PASSED;

	if (checks_reach(s) && t->local->phase != SYNC_IS_CUT_OFF)
		s->shell->note_reach(s->ctx);
	if (s->shell->show(s->ctx, t->local->next_copy, true, &t->why) != 0)
		return SYNC_FAILED;
	begin_reload(t);
	t->has_reloaded = true;
	t->has_taken_reload = reload_or_start(t, SYNC_FOR_TRIAL, &t->why) == 0;
	if (!t->has_taken_reload || !passes_finding(t, sync_health_examine(t->local, exam)))
		verdict = judge_failing_service(t);
	if (verdict != SYNC_PASSED && verdict != SYNC_DELIVERED)
		return verdict;
	if (!reaches_cluster(t))
		return SYNC_CUT_OFF;
	return verdict == SYNC_PASSED && t->canary_ms > 0 ? run_as_canary(t) : verdict;
}

static enum sync_verdict run_steps(struct sync_trial *t)
{
	const struct sync_settings *s = t->local->s;
	const uint64_t begin_ms = sync_now_ms(s);
	const int rc = sync_run_step(t->local, SYNC_CHECK, SYNC_FOR_TRIAL, &t->why);

	t->health_for_ms = choose_health_for_ms(s, sync_now_ms(s) - begin_ms);
	/* The user's --check command does not need a working service, so the version is normally blamed if that command
	 * fails. The exception is a trusted version (such as one that passed on another host) on a host whose service
	 * was already unhealthy. */
	if (rc != 0)
		return has_vote(t) || !t->is_trusted ? SYNC_FAILED : SYNC_NO_CURE;
	t->unit = s->shell->get_service(s->ctx, SYNC_FOR_TRIAL, &t->why);
	if (sync_unit_is_down(t->unit))
		sync_health_note(t->local, sync_event_of(t->unit), t->why.msg);
	if (!must_stay_down(t, t->unit))
		return load_and_examine(t);
	(void)rfs_err_prefix(&t->why, "not tested");
	if (!t->is_trusted)
		return SYNC_NO_CURE;
	if (s->shell->show(s->ctx, t->local->next_copy, true, &t->why) != 0)
		return SYNC_FAILED;
	/* If the unit started in the meantime, it may have read the old files, and needs a reload. */
	t->unit = get_unit(t, SYNC_FOR_TRIAL);
	return must_stay_down(t, t->unit) ? SYNC_DELIVERED : load_and_examine(t);
}

static int keep_version(struct sync_trial *t, struct rfs_err *err)
{
	struct sync_local *l = t->local;
	struct sync_report *r = &l->report;
	int rc;

	rfs_check(t->verdict == SYNC_PASSED || t->is_trusted);
	/* Clear r->suspect, the id of an earlier version that harmed this host. But keep it if the host was unhealthy
	 * and the new version is trusted (for example, it passed on another host). A trusted version is tested too
	 * briefly to prove that the host has recovered. */
	if (t->verdict == SYNC_PASSED && (!t->is_trusted || r->health == SYNC_HEALTHY))
		r->suspect = l->probation_ms = 0;
	if (t->verdict == SYNC_PASSED)
		sync_health_note(l, SYNC_WORKS, "");
	else
		sync_set_message(r->untested, t->why.msg);
	/* Without a reload, a process that keeps running still has the old configuration. */
	if (t->has_taken_reload)
		r->is_edited = 0;
	else if (t->unit == SYNC_SERVICE_IS_UNKNOWN || l->s->shell->has_running_part(l->s->ctx))
		r->is_edited = SYNC_RELOAD_IS_PENDING;
	r->has_erased = r->has_erased != 0 && l->next_copy == r->settled_copy;
	sync_local_accept(l, r->testing, l->next_copy);
	rc = sync_local_save(l, err);
	sync_log(l->s, false, "version %" PRIu64 " %s%s", r->good.number,
	         t->verdict == SYNC_PASSED ? "has passed" : "is in place, but ", r->untested);
	return rc;
}

/* Decide whether the version under test is at fault. Call this after the host lost contact with the cluster during the
 * test, and rolled back.
 *
 * If the cluster is reachable again, an unrelated outage may have been the cause. So the version fails only if the host
 * also lost contact during the previous test of that version.
 *
 * If the cluster is still unreachable, the version may have left a bad firewall rule behind. In a rolling update, the
 * host is then marked as broken, so that it keeps its update slot (turns.h). */
static void judge_lost_cluster(struct sync_trial *t)
{
	struct sync_local *l = t->local;

	l->report.suspect = l->report.testing.id;
	if (l->s->shell->check_reach(l->s->ctx, &(struct rfs_err){0}) != 0) {
		sync_log(l->s, true, "the cluster is still unreachable after the rollback");
		t->verdict = SYNC_UNDECIDED;
		if (l->report.turns > 0)
			sync_health_note(l, SYNC_LOSES_CLUSTER, t->why.msg);
	} else if (t->was_cut_off) {
		t->verdict = SYNC_FAILED;
		record_failure(t);
	}
}

int sync_trial_run(struct sync_trial *t, struct rfs_err *err)
{
	struct sync_local *l = t->local;
	const struct sync_settings *s = l->s;
	struct sync_report *r = &l->report;
	const bool was_broken = l->phase == SYNC_IS_BROKEN;
	int rc;

	rfs_check(r->testing.id != 0 && r->testing.id == l->next_id && l->next_copy != 0);
	r->commands = s->commands;
	if (l->phase == SYNC_IS_SICK && !t->is_trusted) /* for sync_phase_of_report() */
		r->suspect = r->testing.id;
	rc = sync_local_save(l, err);
	if (rc != 0) {
		t->verdict = SYNC_UNDECIDED;
		r->testing = (struct sync_version){0};
		return rc;
	}
	sync_log(s, false, "loading version %" PRIu64, r->testing.number);
	t->verdict = run_steps(t);
	if (t->verdict == SYNC_PASSED || t->verdict == SYNC_DELIVERED) {
		if (s->shell->show(s->ctx, l->next_copy, false, &t->why) == 0)
			return keep_version(t, err);
		t->verdict = SYNC_FAILED;
	}
	if (t->verdict == SYNC_FAILED && t->has_no_veto)
		t->verdict = SYNC_NO_CURE;
	if (t->verdict == SYNC_FAILED)
		record_failure(t);
	else
		sync_log(s, true, "rolling back version %" PRIu64 ": %s", r->testing.number,
		         t->why.msg);
	rc = roll_back(t, t->has_reloaded || s->shell->shows_trial(s->ctx), err);
	if (rc == 0 && t->verdict == SYNC_CUT_OFF)
		judge_lost_cluster(t);
	if (t->verdict == SYNC_NO_CURE && !was_broken && l->phase == SYNC_IS_BROKEN) {
		t->verdict = SYNC_FAILED;
		record_failure(t);
	}
	return rc != 0 ? rc : end_test(l, err);
}

int sync_trial_prepare(struct sync_local *l, const struct sync_version *v, bool is_trusted,
                       struct rfs_err *err)
{
	const struct sync_settings *s = l->s;

	if (s->shell->run(s->ctx, SYNC_CHECK, l->next_copy, v, SYNC_FOR_TRIAL, err) != 0 ||
	    s->shell->show(s->ctx, l->next_copy, false, err) != 0) {
		(void)sync_trial_recover(l, &(struct rfs_err){0});
		err->code = -ECANCELED;
		return rfs_err_prefix(err, "version %" PRIu64 " is not loaded", v->number);
	}
	l->report.commands = s->commands;
	l->report.good_copy = l->next_copy;
	if (is_trusted)
		sync_local_accept(l, *v, l->next_copy);
	sync_local_drop_next(l);
	sync_log(s, false, "version %" PRIu64 " is in place, so the service can start", v->number);
	return sync_local_save(l, err);
}
