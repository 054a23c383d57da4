/* Computes the result of each host in a rollout, and the state of the whole rollout. */
#include "summary.h"

#include <stdio.h>

/* A placeholder for the id of a version that does not exist yet. It never equals a real id, because real ids are
 * odd. */
#define FUTURE_ID 2u
#define STALL_NS  (SYNC_STALL_S * 1000000000ll)

static const char *failure_of(const struct sync_summary *s, const struct sync_host *h)
{
	const uint64_t id = s->head.version.id;

	return id != 0 ? sync_host_failure(h, &s->head.order, id) : NULL;
}

static bool lacks_target(const struct sync_summary *s, const struct sync_host *h)
{
	const bool goes_back = s->state == SYNC_STATE_REJECTED && h->report.turns != 0 &&
	                       h->report.settled.id != s->head.version.id;
	const uint64_t id = goes_back ? s->fallback_id : s->head.version.id;

	return id != 0 && id != h->report.good.id;
}

static bool has_bad_report(const struct sync_host *h)
{
	return h->file.ino != 0 && !h->is_valid;
}

bool sync_host_is_unhealthy(const struct sync_host *h)
{
	if (!sync_host_is_up(h))
		return sync_host_uses_turn(h) || sync_host_is_unknown(h);
	return h->report.health == SYNC_SICK || h->report.health == SYNC_BROKEN;
}

enum sync_result sync_host_result(const struct sync_summary *s, const struct sync_host *h)
{
	const bool avoids_head = s->state == SYNC_STATE_REJECTED && h->report.turns != 0;

	if (h->forger[0] != '\0')
		return SYNC_HOST_FORGED;
	if (failure_of(s, h) != NULL)
		return SYNC_HOST_FAILED;
	if (!sync_host_is_up(h))
		return SYNC_HOST_DOWN;
	if (sync_host_is_testing(h))
		return avoids_head && h->report.good.id == s->head.version.id ? SYNC_HOST_GOING_BACK
		                                                              : SYNC_HOST_TESTING;
	if (sync_host_is_unhealthy(h))
		return h->report.health == SYNC_BROKEN ? SYNC_HOST_BROKEN : SYNC_HOST_SICK;
	if (has_bad_report(h) || h->report.problem[0] != '\0' || s->head.version.id == 0)
		return SYNC_HOST_PROBLEM;
	if (h->report.good.id == s->head.version.id) {
		if (avoids_head && lacks_target(s, h))
			return SYNC_HOST_GOING_BACK;
		return h->report.health == SYNC_STOPPED ? SYNC_HOST_STOPPED : SYNC_HOST_OK;
	}
	return avoids_head ? SYNC_HOST_NOT_LOADED : SYNC_HOST_WAITING;
}

size_t sync_count_hosts(const struct sync_summary *s, enum sync_result result)
{
	size_t n = 0;

	for (size_t i = 0; i < s->board.n; i++)
		n += sync_host_result(s, s->board.hosts[i]) == result;
	return n;
}

uint64_t sync_host_number(const struct sync_summary *s, const struct sync_host *h)
{
	return h->report.good.id == s->head.version.id ? s->head.version.number
	                                               : h->report.good.number;
}

bool sync_host_is_behind(const struct sync_summary *s, const struct sync_host *h)
{
	switch (sync_host_result(s, h)) {
	case SYNC_HOST_OK:
	case SYNC_HOST_STOPPED:
	case SYNC_HOST_TESTING: return false;
	case SYNC_HOST_FAILED: return s->state != SYNC_STATE_REJECTED;
	case SYNC_HOST_DOWN: return s->state != SYNC_STATE_RUNNING && lacks_target(s, h);
	case SYNC_HOST_WAITING:
	case SYNC_HOST_NOT_LOADED:
	case SYNC_HOST_GOING_BACK:
		return (s->is_stalled || s->state == SYNC_STATE_INCOMPLETE) && lacks_target(s, h);
	case SYNC_HOST_SICK:
	case SYNC_HOST_BROKEN:
		return (s->is_stalled || s->state != SYNC_STATE_RUNNING) && lacks_target(s, h);
	case SYNC_HOST_PROBLEM:
	case SYNC_HOST_FORGED: break;
	}
	return true;
}

/* A timestamp far in the future comes from a wrong clock. Such a timestamp does not count as recent. Otherwise a
 * stalled rollout would look active until that future time. */
static bool is_recent(int64_t date_ns, int64_t now_ns)
{
	return date_ns > now_ns - STALL_NS && date_ns < now_ns + STALL_NS;
}

/* Whether the host will test the current version as soon as it gets an update slot. */
static bool wants_turn(const struct sync_summary *s, const struct sync_host *h)
{
	return sync_host_is_up(h) && !has_bad_report(h) && !sync_host_is_testing(h) &&
	       h->report.problem[0] == '\0' && h->report.good.id != s->head.version.id &&
	       failure_of(s, h) == NULL;
}

static bool is_held_up(const struct sync_summary *s, const struct sync_host *h)
{
	return sync_find_obstacle(&s->board, &s->head.order, s->head.version.id, h).host != NULL;
}

/* Set s->is_blocked, which says whether the rollout is stuck. A rollout is not stuck while a broken host can still try
 * the current version, or while a host can roll back, because neither action needs a free update slot.
 *
 * Also set s->obstacle. If hosts are waiting to test the current version, s->obstacle is what they are waiting for. If
 * no host is waiting but the rollout is stuck, s->obstacle is what would block the next version. */
static void find_obstacle(struct sync_summary *s)
{
	const struct sync_host *waiting = NULL, *other = NULL;
	bool goes_on = false;

	for (size_t i = 0; i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];
		const bool wants = s->state != SYNC_STATE_REJECTED && wants_turn(s, h);

		if (sync_host_uses_turn(h) && !(wants && is_held_up(s, h)))
			goes_on |= wants;
		else if (sync_host_takes_turns(h))
			*(wants ? &waiting : &other) = h;
	}
	if (waiting != NULL)
		s->obstacle =
		        sync_find_obstacle(&s->board, &s->head.order, s->head.version.id, waiting);
	else if (other != NULL)
		s->obstacle =
		        sync_find_obstacle(&s->board, &(struct sync_order){0}, FUTURE_ID, other);
	for (size_t i = 0; sync_obstacle_lasts(&s->obstacle) && !goes_on && i < s->board.n; i++)
		goes_on = s->obstacle.kind != SYNC_WAITS_FOR_REPORT &&
		          sync_host_can_test(&s->board, s->board.hosts[i]) &&
		          sync_must_roll_back(&s->board, &s->head.order, s->board.hosts[i]);
	s->is_blocked = sync_obstacle_lasts(&s->obstacle) && !goes_on && s->n_testing == 0;
	if (waiting == NULL && !s->is_blocked)
		s->obstacle = (struct sync_obstacle){0};
}

/* Returns the state of a rollout whose version is not rejected. A host whose service was already failing before the
 * rollout counts as done once it has the new files. */
static enum sync_state judge_accepted(const struct sync_summary *s)
{
	enum sync_state state = s->n_up > 0 ? SYNC_STATE_DONE : SYNC_STATE_NO_HOSTS;
	size_t n_untested = 0;

	for (size_t i = 0; i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];
		const enum sync_result result = sync_host_result(s, h);
		const bool is_untested = h->report.untested[0] != '\0' && !lacks_target(s, h);
		const bool is_served = result == SYNC_HOST_OK || result == SYNC_HOST_STOPPED ||
		                       (result == SYNC_HOST_SICK && is_untested);

		if (result == SYNC_HOST_TESTING ||
		    (wants_turn(s, h) && (!s->is_blocked || !sync_host_takes_turns(h))))
			return SYNC_STATE_RUNNING;
		if (!is_served && sync_host_is_up(h))
			state = SYNC_STATE_INCOMPLETE;
		n_untested += is_served && is_untested && sync_host_takes_turns(h);
	}
	return n_untested > 0 && n_untested == s->n_up ? SYNC_STATE_INCOMPLETE : state;
}

void sync_summary_judge(struct sync_summary *s, int64_t now_ns)
{
	bool has_news = now_ns == 0 || is_recent(s->head.changed_ns, now_ns);

	s->n_up = s->n_testing = 0;
	for (size_t i = 0; i < s->board.n; i++) {
		const struct sync_host *h = s->board.hosts[i];

		s->n_up += sync_host_is_up(h);
		s->n_testing += sync_host_is_testing(h);
		has_news |=
		        is_recent(h->file.ctime_ns, now_ns) || is_recent(h->alive.ctime_ns, now_ns);
	}
	s->is_stalled = !has_news && s->n_testing == 0;
	s->obstacle = (struct sync_obstacle){0};
	s->is_blocked = false;
	s->state = SYNC_STATE_MISSING;
	if (s->head.version.id == 0)
		return;
	if (sync_is_rejected(&s->board, &s->head.order, s->head.version.id)) {
		s->state = SYNC_STATE_REJECTED;
		s->fallback_id = sync_newest_passed(&s->board, &s->head.order).id;
	}
	find_obstacle(s);
	if (s->state != SYNC_STATE_REJECTED)
		s->state = judge_accepted(s);
}

/* ---- texts for users ---- */

struct sync_reason sync_host_reason(const struct sync_summary *s, const struct sync_host *h)
{
	const struct sync_report *report = &h->report;
	const char *failure = failure_of(s, h), *text = report->problem;
	struct sync_reason r;

	if (has_bad_report(h))
		text = "its report cannot be parsed";
	else if (!sync_host_is_up(h) && sync_host_is_unknown(h))
		text = "its report was deleted";
	else if (report->testing.id != 0 && !sync_host_is_testing(h))
		text = SYNC_LOST_IN_TEST;
	else if (text[0] == '\0' && report->untested[0] != '\0')
		text = report->untested;
	else if (text[0] == '\0' && report->symptom[0] == '\0')
		text = report->awaited;
	if (h->forger[0] != '\0')
		(void)snprintf(r.text, sizeof(r.text),
		               "its report was written by %s instead of by the host itself, and is "
		               "ignored",
		               h->forger);
	else if (failure != NULL && report->symptom[0] != '\0')
		(void)snprintf(r.text, sizeof(r.text), "%s; the service still fails: %s", failure,
		               report->symptom);
	else if (failure != NULL || report->symptom[0] == '\0' || text == report->untested)
		(void)snprintf(r.text, sizeof(r.text), "%s", failure != NULL ? failure : text);
	else
		(void)snprintf(r.text, sizeof(r.text), "%s%s%s", report->symptom,
		               text[0] != '\0' ? "; " : "", text);
	return r;
}

const char *sync_result_name(enum sync_result result)
{
	static const char *const names[] = {
	        [SYNC_HOST_OK] = "ok",
	        [SYNC_HOST_TESTING] = "testing",
	        [SYNC_HOST_WAITING] = "waiting",
	        [SYNC_HOST_FAILED] = "failed",
	        [SYNC_HOST_NOT_LOADED] = "not loaded",
	        [SYNC_HOST_GOING_BACK] = "going back",
	        [SYNC_HOST_PROBLEM] = "problem",
	        [SYNC_HOST_DOWN] = "down",
	        [SYNC_HOST_FORGED] = "forged",
	        [SYNC_HOST_SICK] = "sick",
	        [SYNC_HOST_BROKEN] = "broken",
	        [SYNC_HOST_STOPPED] = "stopped",
	};

	return names[result];
}

const char *sync_state_name(enum sync_state state)
{
	static const char *const names[] = {
	        [SYNC_STATE_DONE] = "done",         [SYNC_STATE_RUNNING] = "running",
	        [SYNC_STATE_NO_HOSTS] = "no hosts", [SYNC_STATE_INCOMPLETE] = "incomplete",
	        [SYNC_STATE_MISSING] = "missing",   [SYNC_STATE_REJECTED] = "rejected",
	};

	return names[state];
}
