/* Takes one step toward the version that the host should have. The caller has just read the synced directory and the
 * hosts' reports. */
#include <errno.h>
#include <inttypes.h>
#include "../../base/check.h"
#include "agent_priv.h"

/* ---- the test ---- */

/* Whether this host may load the version `id` without testing it. That matters if the service on this host is stopped
 * or unhealthy, which makes a test impossible. */
static bool is_trusted(const struct agent *a, uint64_t id)
{
	const struct sync_board *b = &a->member.board;

	return a->s->turns == 0 || sync_has_passed(b, id) ||
	       (sync_is_urgent(b, &a->head.order, id) && !b->is_excerpt &&
	        !sync_others_can_test(b, a->member.self));
}

static bool needs_canary(const struct agent *a, uint64_t id)
{
	return !is_trusted(a, id) && !sync_is_urgent(&a->member.board, &a->head.order, id);
}

/* Called repeatedly while this host is the canary for a version. Waits up to `ms`, and then decides whether the test
 * continues. New edits in the synced directory do not cancel the test; otherwise a directory that keeps changing would
 * never be rolled out. But the test is cancelled if the directory returns to a version that has already passed, for
 * example after an undo. */
static enum sync_advice attend_board(void *agent, uint64_t ms)
{
	struct agent *a = agent;
	struct sync_report *r = &a->local.report;
	const uint64_t now_ms = sync_now_ms(a->s);
	enum round_outcome outcome;

	(void)sync_news_wait(&a->news, now_ms + a->s->health_pause_ms, now_ms + ms);
	if (a->s->shell->must_stop(a->s->ctx))
		return SYNC_CALL_OFF;
	outcome = agent_read(a);
	if (outcome != ROUND_OK)
		return outcome == ROUND_OUTAGE ? SYNC_NO_ANSWER : SYNC_GO_ON;
	r->test_session = a->member.self->alive.owner;
	if (agent_publish(a) != ROUND_OK)
		return SYNC_GO_ON;
	if (sync_others_reject(&a->member.board, &a->head.order, r->testing.id, a->member.self) ||
	    (a->head.version.id != r->testing.id && !needs_canary(a, a->head.version.id) &&
	     !sync_is_rejected(&a->member.board, &a->head.order, a->head.version.id)))
		return SYNC_CALL_OFF;
	return needs_canary(a, r->testing.id) ? SYNC_GO_ON : SYNC_END_EARLY;
}

static enum round_outcome test_version(struct agent *a, const struct sync_version *v)
{
	const struct sync_board *b = &a->member.board;
	const bool can_be_rejected =
	        !sync_is_settled(b, v->id) && !sync_is_urgent(b, &a->head.order, v->id);
	struct sync_trial t = {
	        &a->local,
	        .is_trusted = is_trusted(a, v->id),
	        .is_very_first = a->local.report.good.id == 0 &&
	                         sync_newest_passed(b, &a->head.order).id == 0,
	        .has_no_veto = agent_has_failed_last_good(a) && can_be_rejected,
	        .was_cut_off = agent_had_verdict(a, v->id, SYNC_CUT_OFF),
	        .canary_ms = needs_canary(a, v->id) ? a->s->canary_ms : 0,
	        .attend = attend_board,
	        .warn = agent_warn,
	        .ctx = a,
	};
	int rc;

	a->must_compare = false;
	a->last_test.begin_ms = sync_now_ms(a->s);
	rc = sync_trial_run(&t, &a->error);
	a->may_repeat &= t.verdict == SYNC_CUT_OFF || t.verdict == SYNC_UNDECIDED;
	a->news.must_erase = true;
	a->own_turn = b->shortlist.begun;
	a->must_read_all |= b->shortlist.begun == b->shortlist.running;
	a->last_test.repeats = a->last_test.version.id == v->id ? a->last_test.repeats + 1 : 0;
	a->last_test.version = *v;
	a->last_test.verdict = t.verdict;
	a->last_test.why = t.why;
	a->last_test.was_trusted = t.is_trusted;
	a->last_test.end_ms = sync_now_ms(a->s);
	a->last_test.has_broken = a->local.report.health == SYNC_BROKEN;
	if (t.verdict == SYNC_NO_CURE && (t.is_trusted || t.has_no_veto))
		a->useless_id = v->id;
	if (t.verdict == SYNC_PASSED || t.verdict == SYNC_DELIVERED)
		agent_note_new_files(a);
	agent_note_reload(a);
	if (t.verdict == SYNC_FAILED)
		(void)rfs_err_set(&a->failed_test, -ECANCELED,
		                  "version %" PRIu64 " is not loaded: %s", v->number, t.why.msg);
	return rc == 0 ? ROUND_AGAIN : ROUND_FAULT;
}

/* ---- deciding when to load a version ---- */

static enum round_outcome explain_unfit(struct agent *a, const struct sync_version *v)
{
	const bool is_stopped = a->local.report.health == SYNC_STOPPED;

	if (a->local.phase == SYNC_IS_CUT_OFF)
		(void)rfs_err_set(
		        &a->error, -ESRCH,
		        "version %" PRIu64
		        " is on hold until this host can open new connections to the cluster again",
		        v->number);
	else if (agent_had_verdict(a, v->id, SYNC_NO_CURE) &&
	         (a->last_test.was_trusted || a->local.phase == SYNC_IS_BROKEN))
		(void)rfs_err_set(&a->error, -ESRCH, "version %" PRIu64 " is not loaded: %s",
		                  v->number, a->last_test.why.msg);
	else
		(void)rfs_err_set(
		        &a->error, -ESRCH,
		        "the service on this host is not %s, so version %" PRIu64
		        " must first pass on another host%s",
		        is_stopped ? "running" : "healthy", v->number,
		        agent_had_verdict(a, v->id, SYNC_NO_CURE)
		                ? ". The service did not work with that version either. To keep "
		                  "it anyway, run 'raftctl rollout urgent'"
		        : is_stopped && needs_canary(a, v->id)
		                ? ". If no other host can test that version, run 'raftctl rollout "
		                  "urgent'"
		                : "");
	return ROUND_UNFIT;
}

/* Decide whether the service's health allows this host to test `v`. A host whose service is failing normally waits
 * until `v` has passed elsewhere. But `v` may be the fix, so the host tries it once in two cases: an earlier version
 * broke this host (SYNC_BROKEN), or no other host can test `v`. */
static enum round_outcome check_fitness(struct agent *a, const struct sync_version *v)
{
	const struct sync_board *b = &a->member.board;
	const uint64_t health = a->local.report.health;
	const bool trusts = is_trusted(a, v->id);

	if (health == SYNC_HEALTHY)
		return ROUND_OK;
	if (!trusts && b->is_excerpt && !sync_others_can_test(b, a->member.self)) {
		a->must_read_all =
		        sync_find_obstacle(b, &a->head.order, v->id, a->member.self).host == NULL;
		return a->must_read_all ? ROUND_AGAIN : ROUND_WAITING;
	}
	if ((agent_had_verdict(a, v->id, SYNC_NO_CURE) &&
	     (!trusts || (a->last_test.was_trusted && !a->may_repeat))) ||
	    (agent_had_verdict(a, v->id, SYNC_UNDECIDED) && a->local.phase == SYNC_IS_CUT_OFF))
		return explain_unfit(a, v);
	if (trusts || health == SYNC_BROKEN ||
	    (health == SYNC_SICK && !sync_others_can_test(b, a->member.self)))
		return ROUND_OK;
	return explain_unfit(a, v);
}

static enum round_outcome check_turn(struct agent *a, const struct sync_version *v)
{
	const struct sync_obstacle o =
	        sync_find_obstacle(&a->member.board, &a->head.order, v->id, a->member.self);

	if (sync_obstacle_lasts(&o)) {
		(void)rfs_err_set(&a->error, -EBUSY,
		                  "version %" PRIu64
		                  " cannot be loaded yet, because the rolling update is waiting "
		                  "for host %s. Run 'raftctl rollout' to see why",
		                  v->number, o.host->name);
		return ROUND_BLOCKED;
	}
	if (o.host != NULL || sync_now_ms(a->s) < a->member.repair_end_ms)
		return ROUND_WAITING;
	return a->watch.is_fresh || !agent_order_check(a) ? ROUND_OK : ROUND_AGAIN;
}

/* Whether the synced directory in the cluster is new and has never contained a file, while this host already has files
 * from an earlier version. That happens if the directory was removed, and mkdir or `raftctl access grant` recreated it.
 * Loading the empty directory would delete the host's files. */
static bool is_placeholder(const struct agent *a)
{
	const struct sync_tree *t = &a->head;

	return t->n == 1 && t->files->attr.mtime_ns == t->files->attr.atime_ns &&
	       t->order.id != t->version.id && a->local.report.good.id != 0;
}

static enum round_outcome try_version(struct agent *a, const struct sync_version *v)
{
	enum round_outcome outcome = ROUND_OK;

	if (v->id == a->head.version.id && is_placeholder(a)) {
		(void)rfs_err_set(&a->error, -ENODATA,
		                  "this host keeps its files instead of deleting them, because the "
		                  "directory %s in the cluster is new and empty",
		                  a->s->key);
		return ROUND_FAULT;
	}
	if (a->s->turns > 0 && (outcome = check_fitness(a, v)) == ROUND_OK)
		outcome = check_turn(a, v);
	if (outcome == ROUND_OK)
		outcome = a->s->shell->must_stop(a->s->ctx) ? ROUND_WAITING : agent_claim(a, v);
	return outcome == ROUND_OK ? test_version(a, v) : outcome;
}

static bool is_unfinished(struct agent *a, const struct sync_version *v)
{
	return v->id == a->head.version.id &&
	       !(a->s->turns > 0 && sync_has_passed(&a->member.board, v->id)) &&
	       !sync_edits_are_finished(&a->news.edits);
}

/* Copy the version `v` to the local disk. If the files of `v` are identical to those of this host's last good version,
 * accept `v` without a reload or test. There are three exceptions, in which a reload may help: the rollout has since
 * rejected that last good version, the local files were edited, or the service is broken. */
static enum round_outcome fetch_version(struct agent *a, const struct sync_version *v)
{
	const int rc = sync_local_fetch(&a->local, &a->head, v, &a->error);

	if (rc == RFS_ENOTKEPT && v->seen > a->lost_index) {
		a->lost_index = v->seen;
		return ROUND_AGAIN;
	}
	if (rc != 0)
		return agent_outcome_of(a, rc);
	a->restless_rounds = 0;
	if (a->local.report.health != SYNC_BROKEN && !agent_is_good_rejected(a) &&
	    a->local.report.is_edited == 0 && sync_local_adopt(&a->local, v)) {
		a->must_compare = false;
		return ROUND_AGAIN;
	}
	if (a->s->turns == 0 || a->s->mode == SYNC_PREPARE)
		return is_unfinished(a, v) ? ROUND_WAITING : ROUND_OK;
	/* The choice of the canary depends on the health that each host reports. So run a health check now, to bring
	 * this host's status report up to date. */
	(void)agent_order_check(a);
	return ROUND_AGAIN;
}

/* Whether the history lacks the last good version `v`, but other hosts are still testing the current one. */
static bool awaits_end_of_rollout(const struct agent *a, const struct sync_version *v)
{
	const uint64_t head = a->head.version.id;

	return a->s->turns > 0 && v->id != head && v->seen <= a->lost_index &&
	       agent_must_catch_up(a) && !sync_is_rejected(&a->member.board, &a->head.order, head);
}

static enum round_outcome load_version(struct agent *a, const struct sync_version *v)
{
	enum round_outcome outcome = is_unfinished(a, v) ? ROUND_WAITING : ROUND_OK;

	if (awaits_end_of_rollout(a, v))
		return ROUND_WAITING;
	if (outcome == ROUND_OK && a->local.next_id != v->id)
		outcome = fetch_version(a, v);
	if (outcome != ROUND_OK)
		return outcome;
	if (a->s->mode == SYNC_PREPARE)
		return agent_outcome_of(
		        a, sync_trial_prepare(&a->local, v, is_trusted(a, v->id), &a->error));
	return try_version(a, v);
}

static enum round_outcome approach_target(struct agent *a)
{
	const struct sync_report *r = &a->local.report;
	const struct sync_version *head = &a->head.version;
	struct sync_version v;
	const char *failure;

	rfs_check(head->id != 0 && r->testing.id == 0);
	rfs_check(a->member.self != NULL || a->s->turns == 0 || a->s->mode == SYNC_PREPARE);
	if (r->good.id != 0)
		agent_review_good_version(a);
	v = agent_choose_target(a);
	failure = agent_find_own_failure(a, v.id != 0 ? v.id : head->id);
	if (failure != NULL && (!a->may_repeat || v.id == 0)) {
		(void)rfs_err_set(&a->error, -ECANCELED, "version %" PRIu64 " is not loaded: %s",
		                  v.id != 0 ? v.number : head->number, failure);
		return ROUND_REFUSED;
	}
	if (v.id == 0) {
		(void)rfs_err_set(&a->error, -ECANCELED,
		                  "version %" PRIu64 " is rejected, and there is no other version "
		                  "to load, because none has passed its test",
		                  head->number);
		return ROUND_REFUSED;
	}
	return v.id != r->good.id || (a->must_compare && v.id == head->id) ? load_version(a, &v)
	                                                                   : ROUND_OK;
}

/* Take an update slot, and reload the version that the host already has. */
static enum round_outcome repeat_reload(struct agent *a)
{
	const struct sync_version good = a->local.report.good;
	enum round_outcome outcome = check_turn(a, &good);

	if (outcome == ROUND_OK)
		outcome = agent_claim(a, &good);
	if (outcome != ROUND_OK)
		return outcome;
	agent_reload(a);
	return ROUND_AGAIN;
}

enum round_outcome agent_step(struct agent *a)
{
	const enum round_outcome outcome = approach_target(a);
	const bool expects_no_test =
	        outcome == ROUND_OK || outcome == ROUND_REFUSED || outcome == ROUND_UNFIT;

	if (!expects_no_test || a->member.self == NULL || a->s->turns == 0 ||
	    a->local.report.good.id == 0 || !agent_owes_reload(a))
		return outcome;
	if (outcome != ROUND_UNFIT)
		sync_local_drop_next(&a->local);
	return repeat_reload(a);
}
