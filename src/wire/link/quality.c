/* Finds the four faults of a link: it drops large packets, keeps breaking, loses packets, or is too slow.
 *
 * Known fault: A failover stays slow for 20 seconds after a degraded link has recovered. It takes a few seconds longer,
 * and `raftctl lock run` may stop its command. Raise its `--session-timeout`. */
#include "quality.h"

#include <errno.h>
#include <string.h>
#include "../../base/minmax.h"
#include "window.h"

/* A fault is considered active for at least this long after it was last seen. */
#define PRESENT_MS 20000u

/* Timeouts allow for this many round trips, which is enough to retransmit a lost packet twice. */
#define SLACK_ROUND_TRIPS 4u
#define SLACK_BUILT_IN_MS 250u /* the normal timeouts already allow for this much network delay */
#define STUCK_MS          1500u
/* A connection that delivers nothing is replaced after STUCK_MS. On a degraded link, the wait is longer by at most this
 * much, or by at most twice this much if the link loses packets. The wait is limited because the new connection must be
 * ready before a client's session expires, assuming a session timeout of 10 s. */
#define STUCK_SLACK_MS_MAX 3000u

#define OUTAGE_MS 700u
/* Each interruption of a link has a weight: RESET_WEIGHT for a connection reset with an immediate reconnect, and
 * OUTAGE_WEIGHT for an outage. The link is reported as "keeps breaking" when the recent weights add up to
 * BREAKING_WEIGHT, that is, after 12 resets or 3 outages. */
#define RESET_WEIGHT    1u
#define OUTAGE_WEIGHT   4u
#define BREAKING_WEIGHT 12u

#define HUNG_MS         1200u
#define HUNG_MIN        2u
#define HUNG_PRESENT_MS 10000u

#define LOSS_FADING_MS 15000.0
/* In the packet loss rate, the traffic between two calls of quality_sample() counts as at most this many packets, so
 * that one busy moment cannot dominate the rate. */
#define SAMPLE_PACKETS_MAX 10.0
#define LOSSES_MIN         5u
#define LOSS_PERCENT       2u
#define HEAVY_LOSS_PERCENT 10u

#define MOVING_MS     1000u
#define SLOW_SIGN_MS  400u  /* a transfer that is slow for this long extends the link's timeouts */
#define SLOW_FAULT_MS 3000u /* a transfer that is slow for this long is reported as a fault */

static bool is_within(const struct quality *q, uint64_t then_ms, uint64_t span_ms)
{
	return then_ms != 0 && q->sampled_ms - then_ms < span_ms;
}

static bool has_lasted(const struct quality *q, uint64_t since_ms, uint64_t span_ms)
{
	return since_ms != 0 && q->sampled_ms - since_ms >= span_ms;
}

static bool has_fault(const struct quality *q, enum wire_link_fault fault)
{
	return q->sampled_ms < q->faults[fault].until_ms;
}

static void note_fault(struct quality *q, enum wire_link_fault fault, uint64_t amount,
                       uint64_t present_ms)
{
	q->faults[fault].seen_ms = q->sampled_ms;
	q->faults[fault].until_ms = q->sampled_ms + present_ms;
	q->faults[fault].amount = (uint32_t)amount;
}

/* ---- MTU black holes ---- */

/* Whether the link is completely down, so that not even the small packets of the TCP handshake get through. */
static bool is_link_down(const struct quality *q)
{
	const struct link_facts *f = &q->facts;

	if (f->connection == 0)
		return f->end_code == -EHOSTUNREACH || f->end_code == -ENETUNREACH;
	return !f->is_accepted && has_lasted(q, q->dialed_ms, OUTAGE_MS);
}

/* Detect an MTU black hole: connections are accepted, which needs only small packets, but then hang on their first
 * large packet. Connections to a frozen process hang too, but without packet loss. */
static void look_for_hung_connections(struct quality *q)
{
	const struct link_facts *f = &q->facts;
	uint64_t hung_ms;

	if (f->is_proven) {
		q->has_missed_packets = f->is_retransmitting;
		q->n_hung = 0;
		q->faults[WIRE_LINK_DROPS_LARGE].until_ms = 0;
	}
	if (is_link_down(q)) /* the outage explains the missing packets */
		q->has_missed_packets = false;
	if (f->is_proven || !f->is_accepted || q->has_hung)
		return;
	q->has_missed_packets |= f->is_retransmitting || f->has_had_gap;
	if (q->unproven_ms == 0)
		q->unproven_ms = q->sampled_ms;
	hung_ms = HUNG_MS + 2 * quality_slack_of_distance_ms(f->round_trip_ms);
	q->has_hung =
	        q->has_missed_packets && (has_lasted(q, q->unproven_ms, hung_ms) ||
	                                  (f->is_retransmitting && quality_is_handshake_stuck(q)));
	if (q->has_hung && ++q->n_hung >= HUNG_MIN && !has_fault(q, WIRE_LINK_LOSES))
		note_fault(q, WIRE_LINK_DROPS_LARGE, 0,
		           HUNG_PRESENT_MS + QUALITY_SLACKS * quality_slack_ms(q));
}

/* ---- interruptions ---- */

/* Record an interruption of the link. After too many interruptions, report the fault "keeps breaking". That fault stays
 * active for twice the mean time between the interruptions.
 * Also mark the link as too unreliable for a failover (shaky_until_ms), but only for twice the length of the last
 * outage, because a link with rare, short outages would work in most failovers. Both periods are at least
 * PRESENT_MS. */
static void add_break(struct quality *q)
{
	unsigned n = 0, weight = 0;
	uint64_t apart_ms;

	memmove(q->breaks + 1, q->breaks, sizeof(q->breaks) - sizeof(q->breaks[0]));
	q->breaks[0].ended_ms = q->sampled_ms;
	q->breaks[0].weight = q->break_weight;
	while (n < QUALITY_BREAKS_MAX && is_within(q, q->breaks[n].ended_ms, QUALITY_MEMORY_MS))
		weight += q->breaks[n++].weight;
	if (n < 2 || weight < BREAKING_WEIGHT)
		return;
	apart_ms = (q->sampled_ms - q->breaks[n - 1].ended_ms) / (n - 1);
	note_fault(q, WIRE_LINK_BREAKS, n, max_u64(2 * apart_ms, PRESENT_MS));
	q->shaky_until_ms = q->sampled_ms + max_u64(2 * (q->sampled_ms - q->worked_ms), PRESENT_MS);
}

static void look_for_breaks(struct quality *q, const struct link_facts *before)
{
	const struct link_facts *f = &q->facts;
	const bool is_blocked = !f->is_accepted || f->is_retransmitting;

	if (!is_blocked || f->acked_bytes != before->acked_bytes || f->will_shrink_packets)
		q->blocked_ms = 0;
	if (is_blocked && q->blocked_ms == 0)
		q->blocked_ms = q->sampled_ms;
	if (has_lasted(q, q->blocked_ms, OUTAGE_MS + quality_slack_ms(q)))
		q->break_weight = OUTAGE_WEIGHT;
	if (is_blocked || !f->is_proven)
		return;
	if (q->break_weight != 0 && q->run != 0 && q->run == f->run)
		add_break(q);
	q->break_weight = 0;
	q->run = f->run;
	q->worked_ms = q->sampled_ms;
}

/* ---- packet loss ---- */

static void add_packets(struct quality *q, double packets, double lost)
{
	const double share = packets > SAMPLE_PACKETS_MAX ? SAMPLE_PACKETS_MAX / packets : 1;
	double percent;

	q->packets += packets * share;
	q->lost += lost * share;
	if (lost <= 0 || packets < lost)
		return;
	q->n_losses = is_within(q, q->lost_ms, PRESENT_MS) ? q->n_losses + 1 : 1;
	q->lost_ms = q->sampled_ms;
	percent = 100 * q->lost / q->packets;
	if (q->n_losses < LOSSES_MIN || percent < LOSS_PERCENT)
		return;
	note_fault(q, WIRE_LINK_LOSES, (uint64_t)percent, PRESENT_MS);
	if (percent >= HEAVY_LOSS_PERCENT)
		q->heavy_loss_ms = q->sampled_ms;
}

/* Update the packet loss rate. A loss is counted once TCP has retransmitted the packet successfully. Losses during an
 * outage or on a saturated link are ignored. */
static void look_for_loss(struct quality *q, const struct link_facts *before, uint64_t passed_ms)
{
	const struct link_facts *f = &q->facts;
	const double kept = LOSS_FADING_MS / (LOSS_FADING_MS + (double)passed_ms);

	q->packets *= kept;
	q->lost *= kept;
	if (!f->is_proven || f->acked_bytes == before->acked_bytes)
		return;
	/* The number of newly lost packets is signed, because f->lost_packets decreases when a packet that seemed lost
	 * turns out to have been merely late. */
	if (q->break_weight == 0 && !quality_is_moving(q))
		add_packets(q, f->packets - q->counted_packets,
		            (int32_t)(f->lost_packets - q->counted_lost));
	q->counted_packets = f->packets;
	q->counted_lost = f->lost_packets;
}

/* ---- speed ---- */

static void measure_transfer(struct quality *q, const struct link_facts *before)
{
	const uint64_t queued_ms = q->facts.queued_ms - before->queued_ms;
	uint64_t took_ms, kbit_s;

	if (!quality_is_moving(q))
		q->transfer.queued_bytes = q->transfer.queued_ms = 0;
	/* Ignore this sample if the transfer stalled for a long time (`queued_ms`). An outage or a frozen peer causes
	 * such a stall, so it says nothing about the link's speed. */
	if (queued_ms < MOVING_MS + quality_slack_ms(q)) {
		q->transfer.queued_bytes += q->facts.queued_bytes - before->queued_bytes;
		q->transfer.queued_ms += queued_ms;
	}
	q->progress_ms = q->transfer.last_ms = q->sampled_ms;
	took_ms = q->transfer.queued_ms;
	if (queued_ms == 0 || took_ms < SLOW_SIGN_MS)
		return;
	kbit_s = q->transfer.queued_bytes * 8 / took_ms;
	if (kbit_s < WINDOW_SLOW_KBIT_S)
		q->slow_ms = q->sampled_ms;
	if (kbit_s < WINDOW_SLOW_KBIT_S &&
	    took_ms >= SLOW_FAULT_MS + quality_slack_ms(q) - QUALITY_SLACK_POOR_MS)
		note_fault(q, WIRE_LINK_SLOW, kbit_s, PRESENT_MS);
}

/* ---- the interface ---- */

static void change_connection(struct quality *q)
{
	const int code = q->facts.end_code;

	q->dialed_ms = q->sampled_ms;
	q->unproven_ms = 0;
	q->has_hung = false;
	q->counted_packets = q->counted_lost = 0;
	if (code == -ECONNRESET && q->break_weight == 0)
		q->break_weight = RESET_WEIGHT;
	if (code == -ECONNABORTED)
		q->slow_ms = q->clogged_ms = q->sampled_ms;
	if (code == RFS_EIDENTITY || code == RFS_EVERSION || code == RFS_EBUSYLIMIT)
		q->run = 0;
}

void quality_sample(struct quality *q, const struct link_facts *facts, uint64_t now_ms)
{
	const bool is_same = facts->connection == q->facts.connection;
	const struct link_facts before = is_same ? q->facts : (struct link_facts){0};
	const uint64_t passed_ms = now_ms - q->sampled_ms;

	q->facts = *facts;
	q->sampled_ms = now_ms;
	if (!is_same)
		change_connection(q);
	if (facts->moved_bytes > before.moved_bytes)
		measure_transfer(q, &before);
	if (facts->reports > before.reports)
		q->progress_ms = q->slow_ms = now_ms;
	look_for_hung_connections(q);
	look_for_loss(q, &before, passed_ms);
	look_for_breaks(q, &before);
}

uint32_t quality_slack_of_distance_ms(uint32_t round_trip_ms)
{
	const uint64_t ms = (uint64_t)SLACK_ROUND_TRIPS * round_trip_ms;

	return (uint32_t)min_u64(ms - min_u64(ms, SLACK_BUILT_IN_MS), QUALITY_SLACK_MS_MAX);
}

uint32_t quality_slack_of_handshake_ms(const struct link_facts *f)
{
	if (f->probes_mtu && (f->is_retransmitting || f->has_had_gap))
		return QUALITY_SLACK_MS_MAX;
	return quality_slack_of_distance_ms(f->round_trip_ms);
}

uint32_t quality_slack_ms(const struct quality *q)
{
	const bool is_poor = has_fault(q, WIRE_LINK_LOSES) || is_within(q, q->slow_ms, PRESENT_MS);

	return (uint32_t)max_u64(quality_slack_of_distance_ms(q->facts.round_trip_ms),
	                         is_poor ? QUALITY_SLACK_POOR_MS : 0);
}

bool quality_is_moving(const struct quality *q)
{
	return is_within(q, q->transfer.last_ms, MOVING_MS + quality_slack_ms(q));
}

bool quality_was_clogged(const struct quality *q)
{
	return is_within(q, q->clogged_ms, PRESENT_MS);
}

bool quality_is_stuck(const struct quality *q)
{
	const unsigned slacks = has_fault(q, WIRE_LINK_LOSES) ? 2 : 1;

	/* Do not replace the connection while the kernel is still searching for a packet size that gets through
	 * (tcp_mtu_probing). A new connection would restart that search with large packets. */
	if (q->facts.probes_mtu && !q->facts.is_proven)
		return false;
	return q->facts.is_accepted &&
	       has_lasted(q, q->blocked_ms,
	                  STUCK_MS + slacks * min_u64(quality_slack_ms(q), STUCK_SLACK_MS_MAX));
}

bool quality_is_handshake_stuck(const struct quality *q)
{
	return quality_is_stuck(q) &&
	       has_lasted(q, max_u64(q->blocked_ms, q->dialed_ms), STUCK_MS + STUCK_SLACK_MS_MAX);
}

bool quality_is_unreliable(const struct quality *q)
{
	return has_fault(q, WIRE_LINK_DROPS_LARGE) ||
	       (has_fault(q, WIRE_LINK_BREAKS) && q->sampled_ms < q->shaky_until_ms) ||
	       is_within(q, q->heavy_loss_ms, PRESENT_MS);
}

static enum wire_link_fault choose_fault(const struct quality *q)
{
	enum wire_link_fault latest = WIRE_LINK_GOOD;

	/* Check for heavy packet loss first. Such loss also breaks connections, so report the cause instead of the
	 * effect. */
	if (is_within(q, q->heavy_loss_ms, PRESENT_MS))
		return WIRE_LINK_LOSES;
	if (has_fault(q, WIRE_LINK_SLOW) &&
	    !quality_is_unreliable(
	            q)) /* a slow link can also cause mild packet loss, so report the slowness */
		return WIRE_LINK_SLOW;
	for (enum wire_link_fault f = WIRE_LINK_GOOD + 1; f < WIRE_LINK_FAULTS; f++) {
		if (has_fault(q, f))
			return f;
		if (is_within(q, q->faults[f].seen_ms, QUALITY_MEMORY_MS) &&
		    q->faults[f].seen_ms > q->faults[latest].seen_ms)
			latest = f;
	}
	return latest;
}

struct wire_link quality_report(const struct quality *q, uint64_t id)
{
	const enum wire_link_fault fault = choose_fault(q);
	struct wire_link l = {.id = id,
	                      .fault = fault,
	                      .amount = q->faults[fault].amount,
	                      .slack_ms = quality_slack_ms(q),
	                      .is_present = has_fault(q, fault),
	                      .is_unreliable = quality_is_unreliable(q),
	                      .is_moving = quality_is_moving(q)};

	if (fault != WIRE_LINK_GOOD)
		l.age_s = (uint32_t)((q->sampled_ms - q->faults[fault].seen_ms) / 1000);
	return l;
}

/* The two ends of a link can report the same problem differently, because heavy packet loss also breaks connections.
 * Returns true if `cause` reports heavy loss, and `effect` reports breaking connections. */
static bool explains_breaks(const struct wire_link *cause, const struct wire_link *effect)
{
	return cause->fault == WIRE_LINK_LOSES && cause->is_unreliable &&
	       effect->fault == WIRE_LINK_BREAKS;
}

bool quality_is_worse(const struct wire_link *a, const struct wire_link *b)
{
	if (a->fault == WIRE_LINK_GOOD || b->fault == WIRE_LINK_GOOD)
		return a->fault != WIRE_LINK_GOOD;
	if (a->is_unreliable != b->is_unreliable)
		return a->is_unreliable;
	if (a->is_present != b->is_present)
		return a->is_present;
	if (explains_breaks(a, b) || explains_breaks(b, a))
		return a->fault == WIRE_LINK_LOSES;
	return a->is_present ? a->fault < b->fault : a->age_s < b->age_s;
}
