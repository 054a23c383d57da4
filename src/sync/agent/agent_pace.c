/* Decides when the sync agent begins its next round (one iteration of its main loop).
 *
 * With few hosts, each host watches the status reports of all others, and wakes when a report changes. The cost of
 * these watches grows with the square of the number of hosts. So with many hosts, each host instead polls the reports
 * during a rollout. The pause between polls grows with the number of hosts, which keeps the total rate of reads
 * constant. */
#include <errno.h>
#include "../../base/minmax.h"
#include "agent_priv.h"

#define RETRY_MS     250u
#define RETRY_MAX_MS 8000u
/* The agent's pause between two rounds is the number of hosts times one of these values: WAITING_PAUSE_MS while this
 * host is waiting for an update slot, and otherwise IDLE_PAUSE_MS. */
#define WAITING_PAUSE_MS 10u
#define IDLE_PAUSE_MS    30u
/* If a host polls the other hosts' status reports instead of watching them, its pause between rounds is multiplied by
 * POLL_FACTOR, because many polls find nothing new. */
#define POLL_FACTOR  4u
#define END_PAUSE_MS 1000u
/* While no host starts a test and no new version appears, polling slows down. The pause between polls is twice as long
 * after CALM_MS, three times as long after 2 * CALM_MS, and so on, up to PAUSES_MAX times as long. */
#define CALM_MS    5000u
#define PAUSES_MAX 8u

static uint64_t count_pauses(uint64_t calm_ms)
{
	return min_u64(1 + calm_ms / CALM_MS, PAUSES_MAX);
}

static uint64_t choose_pause_ms(struct agent *a, bool waits)
{
	const struct sync_board *b = &a->member.board;
	const struct sync_shortlist *list = &b->shortlist;
	const uint64_t hosts = list->running > 0 ? list->running : b->n, now_ms = sync_now_ms(a->s);
	const uint64_t begun = list->id == a->local.next_id ? min_u64(list->begun, hosts) : 0;
	uint64_t ms = waits ? max_u64(hosts - begun, 1) * WAITING_PAUSE_MS : hosts * IDLE_PAUSE_MS;

	if (a->seen_turn != b->turn + a->head.version.number) {
		a->seen_turn = b->turn + a->head.version.number;
		a->seen_turn_ms = now_ms;
	}
	if (list->running > 0)
		ms *= POLL_FACTOR * count_pauses(now_ms - a->seen_turn_ms);
	return ms / 2 + agent_random(a, ms + 1);
}

/* With many hosts, each host normally reads the status reports of only a few others (shortlist.h). That is not enough
 * to see that a rollout has finished. So if this host was the last to start a test, this function schedules a read of
 * all reports. Returns the time at which to call it again, or UINT64_MAX if no further call is needed. */
static uint64_t look_for_end(struct agent *a)
{
	const struct sync_board *b = &a->member.board;
	const uint64_t now_ms = sync_now_ms(a->s);

	if (b->shortlist.running == 0 || a->own_turn == 0 || a->own_turn != b->shortlist.begun ||
	    a->last_test.version.id != b->shortlist.id) {
		a->end_check_ms = 0;
		return UINT64_MAX;
	}
	if (sync_is_anybody_testing(b)) {
		a->end_check_ms = 0;
		return now_ms + END_PAUSE_MS;
	}
	if (a->end_check_ms == 0)
		a->end_check_ms =
		        now_ms + END_PAUSE_MS * count_pauses(now_ms - a->last_test.begin_ms);
	if (now_ms >= a->end_check_ms) {
		a->own_turn = 0;
		a->must_read_all = true;
	}
	return a->end_check_ms;
}

static bool must_poll(const struct agent *a, enum round_outcome outcome)
{
	const struct sync_report *r = &a->local.report;

	return a->member.board.shortlist.running > 0 &&
	       (outcome != ROUND_OK || r->settled.id != a->head.version.id ||
	        r->good.id != r->settled.id);
}

static uint64_t choose_retry_ms(struct agent *a, enum round_outcome outcome)
{
	const bool lacks_report =
	        a->s->turns > 0 ? a->member.self == NULL && a->member.board.shortlist.running == 0
	                        : a->report_error != 0 && a->report_error != -EACCES;

	if (outcome == ROUND_AGAIN)
		return 0;
	if (outcome == ROUND_OUTAGE || outcome == ROUND_FAULT || lacks_report)
		return min_u64((uint64_t)RETRY_MS << min_u64(a->failed_rounds++, 16), RETRY_MAX_MS);
	a->failed_rounds = 0;
	if (outcome == ROUND_OK || outcome == ROUND_REFUSED ||
	    a->member.board.shortlist.running > 0)
		return UINT32_MAX;
	return RETRY_MAX_MS;
}

void agent_wait(struct agent *a, enum round_outcome outcome)
{
	const struct sync_settings *s = a->s;
	const uint64_t now_ms = sync_now_ms(s);
	const uint64_t repeat_ms = outcome == ROUND_REFUSED || outcome == ROUND_UNFIT
	                                   ? agent_repeat_at_ms(a)
	                                   : UINT64_MAX;
	uint64_t end_ms = min_u64(now_ms + choose_retry_ms(a, outcome), repeat_ms);
	uint64_t pause_end_ms =
	        now_ms + choose_pause_ms(a, outcome == ROUND_WAITING || outcome == ROUND_BLOCKED ||
	                                            outcome == ROUND_UNFIT);

	if (outcome == ROUND_OUTAGE || outcome == ROUND_FAULT)
		pause_end_ms = end_ms;
	else if (must_poll(a, outcome))
		end_ms = min_u64(end_ms, min_u64(pause_end_ms, look_for_end(a)));
	/* With many hosts, the agent watches only this host's own status files in the cluster (board.h). If that watch
	 * reports a change, the files may have been deleted, and the other hosts would wait until this host rewrites
	 * them. So keep the pause before the next round short. */
	if (a->member.board.shortlist.running > 0)
		pause_end_ms = min_u64(pause_end_ms, now_ms + s->repair_ms / 4);
	if (now_ms < a->member.repair_end_ms)
		end_ms = min_u64(end_ms, a->member.repair_end_ms);
	do {
		a->watch.is_fresh = false;
		s->shell->release_service(s->ctx);
	} while (
	        !sync_news_wait(&a->news, pause_end_ms,
	                        a->local.report.testing.id == 0
	                                ? min_u64(end_ms, min_u64(a->watch.due_ms, a->drift.due_ms))
	                                : end_ms) &&
	        sync_now_ms(s) < end_ms && !agent_check_service(a) && !agent_check_dir(a));
	a->may_repeat |= sync_now_ms(s) >= repeat_ms;
}
