/* Chooses the version that this host should load next. rules.h knows the hosts' reports; this file adds what only the
 * agent knows: its earlier attempts, and the versions that the history lacks. */
#include <inttypes.h>
#include "../../base/minmax.h"
#include "agent_priv.h"

/* A host that is behind tries again after health_every_ms. The pause doubles up to this many times. */
#define DOUBLINGS_MAX 8u

const char *agent_find_own_failure(const struct agent *a, uint64_t id)
{
	const struct sync_failure *f = sync_report_failure(&a->local.report, id);

	return f == NULL || sync_is_forgiven(&a->head.order, id, f->index) ? NULL : f->message;
}

bool agent_had_verdict(const struct agent *a, uint64_t id, enum sync_verdict verdict)
{
	return a->last_test.version.id == id && a->last_test.verdict == verdict;
}

/* Returns an older version that this host should load before the newest one, or a version with id 0 if there is none.
 * The older version has already passed its test on another host. This host loads it in two cases:
 * - This host has no good version yet, and needs one to roll back to.
 * - New versions appear faster than canaries can test them, so waiting for the newest one would never update this
 *   host. */
static struct sync_version find_stopover(const struct agent *a, const struct sync_host *self)
{
	const struct sync_board *b = &a->member.board;
	const struct sync_version *good = &self->report.good;
	struct sync_version v = {0};

	if (good->id == 0 || (a->s->canary_ms > 0 && !sync_has_passed(b, a->head.version.id) &&
	                      sync_is_outrun(b, self)))
		v = sync_newest_passed(b, &a->head.order);
	if (a->s->mode != SYNC_PREPARE &&
	    (v.seen <= a->lost_index || v.id == good->id || v.seen < good->seen ||
	     (!a->may_repeat && agent_find_own_failure(a, v.id) != NULL) ||
	     (good->id != 0 && self->report.health != SYNC_HEALTHY) || v.id == a->useless_id))
		v.id = 0;
	return v;
}

bool agent_has_failed_last_good(const struct agent *a)
{
	const struct sync_board *b = &a->member.board;

	return sync_is_behind(b, &a->local.report) &&
	       agent_find_own_failure(a, b->last_good.id) != NULL;
}

bool agent_must_catch_up(const struct agent *a)
{
	const struct sync_board *b = &a->member.board;
	const uint64_t id = b->last_good.id, head = a->head.version.id;

	if (a->s->mode == SYNC_PREPARE || a->local.report.health == SYNC_BROKEN ||
	    !sync_is_behind(b, &a->local.report) || sync_is_urgent(b, &a->head.order, head))
		return false;
	if (b->last_good.seen > a->lost_index && id != a->useless_id &&
	    !agent_has_failed_last_good(a))
		return true;
	return head == id || head == a->useless_id || sync_is_rejected(b, &a->head.order, head) ||
	       sync_others_can_test(b, a->member.self);
}

static bool is_worth_repeating(const struct agent *a)
{
	if (a->s->turns == 0 || a->last_test.has_broken || a->local.report.health == SYNC_BROKEN)
		return false;
	if (a->local.phase == SYNC_IS_HEALTHY)
		return agent_has_failed_last_good(a);
	return !a->may_repeat && agent_had_verdict(a, a->member.board.last_good.id, SYNC_NO_CURE);
}

uint64_t agent_repeat_at_ms(const struct agent *a)
{
	uint64_t pause_ms = a->s->repeat_ms;

	if (is_worth_repeating(a))
		pause_ms = a->s->health_every_ms << min_u64(a->last_test.repeats, DOUBLINGS_MAX);
	return pause_ms != 0 ? a->last_test.end_ms + pause_ms : UINT64_MAX;
}

/* If the last good version has failed here, an earlier one may still be better than the host's own. */
static struct sync_version choose_catch_up(const struct agent *a, const struct sync_host *self)
{
	const struct sync_board *b = &a->member.board;
	const struct sync_version last =
	        sync_is_settled(b, a->head.version.id) ? a->head.version : b->last_good;
	const struct sync_version other = sync_target(b, &a->head, self);

	if (agent_find_own_failure(a, last.id) == NULL || a->may_repeat)
		return last;
	if (other.id != self->report.good.id && other.seen > a->lost_index &&
	    other.seen < last.seen)
		return other;
	return sync_must_roll_back(b, &a->head.order, self) ? self->report.settled : last;
}

struct sync_version agent_choose_target(struct agent *a)
{
	const struct sync_board *b = &a->member.board;
	const struct sync_tree *head = &a->head;
	const struct sync_host self = {.report = a->local.report};
	struct sync_version v;

	if (a->s->turns == 0)
		return head->version;
	if (agent_must_catch_up(a))
		return choose_catch_up(a, &self);
	v = find_stopover(a, &self);
	if (v.id != 0)
		return v;
	if (a->may_repeat && !sync_must_roll_back(b, &head->order, &self) &&
	    !sync_others_reject(b, &head->order, head->version.id, a->member.self))
		return head->version;
	v = sync_target(b, head, &self);
	/* If this host runs a rejected version, it must replace that version, normally with `v`. But a broken or down
	 * host may block the update to `v`, or the cluster's history may no longer have `v`. In these cases, fall back
	 * to the last version that was fully rolled out (report.settled). */
	if (a->member.self != NULL && sync_must_roll_back(b, &head->order, &self)) {
		const struct sync_obstacle o =
		        sync_find_obstacle(b, &head->order, v.id, a->member.self);

		if (sync_obstacle_lasts(&o) ||
		    (v.id != head->version.id && v.seen <= a->lost_index))
			v = self.report.settled;
	}
	if (v.id != 0 && v.id != head->version.id && a->rejected_id != head->version.id &&
	    sync_is_rejected(b, &head->order, head->version.id)) {
		sync_log(a->s, true,
		         "version %" PRIu64 " is rejected, so this host uses version %" PRIu64,
		         head->version.number, v.number);
		a->rejected_id = head->version.id;
	}
	return v;
}

bool agent_is_good_rejected(const struct agent *a)
{
	const struct sync_report *r = &a->local.report;

	return r->good_copy != r->settled_copy &&
	       sync_is_rejected(&a->member.board, &a->head.order, r->good.id);
}

void agent_review_good_version(struct agent *a)
{
	const struct sync_board *b = &a->member.board;
	struct sync_report *r = &a->local.report;

	/* r->good is the last version that passed on this host. The synced directory can become identical to r->good
	 * again, for example through an undo. In that case, update the log indexes in r->good, so that r->good counts
	 * as newer than the versions that were undone. */
	if (r->good.id == a->head.version.id && sync_has_later_version(b, &r->good))
		r->good = a->head.version;
	if (r->turns == 0 || r->settled.id == r->good.id ||
	    (sync_now_ms(a->s) >= a->member.repair_end_ms &&
	     sync_may_settle(b, &a->head.order, r->good.id)))
		sync_local_settle(&a->local);
}
