/* Detects the faults of the network link to one other host, and remembers them for 15 minutes. The input is periodic
 * measurements of the connection to that host (*samples*, see facts.h).
 *
 * A peer process that restarts, hangs or refuses connections must not be mistaken for a faulty link. So a fault is
 * reported only with evidence that the network is the cause: packets were lost, or the same peer process answers before
 * and after an outage. */
#ifndef RFS_WIRE_LINK_QUALITY_H
#define RFS_WIRE_LINK_QUALITY_H

#include "../codec.h"
#include "facts.h"

#define QUALITY_SAMPLE_MS     250u
#define QUALITY_MEMORY_MS     (15u * 60 * 1000)
#define QUALITY_SLACK_MS_MAX  5000u
#define QUALITY_SLACK_POOR_MS 2000u /* minimum extension of timeouts on a slow or lossy link */
/* On a degraded link, a silent connection is closed later than usual, by QUALITY_SLACKS * quality_slack_ms(). The
 * factor is needed because TCP doubles the interval between retransmissions. */
#define QUALITY_SLACKS     3u
#define QUALITY_BREAKS_MAX 16u
/* If net.ipv4.tcp_mtu_probing is enabled, timeouts are extended by this many milliseconds. Each of a connection's two
 * directions can stall for about 3 s while the kernel searches for a packet size that gets through. */
#define QUALITY_MTU_PROBING_MS 7000u

/* Initialize with zeros. A time of 0 means "never" or "not currently". */
struct quality {
	struct link_facts facts; /* the latest sample */
	uint64_t sampled_ms;
	/* When a slow transfer last made progress. The transfer may be on this link. It may also be on another link of
	 * the peer, if our requests are waiting for that transfer; the peer then reports the progress with
	 * pacer_report_progress(). */
	uint64_t progress_ms;

	uint64_t worked_ms; /* when the link last worked */
	uint64_t run;       /* the id of the peer process (link_facts.run) at `worked_ms` */
	/* A link that keeps breaking is considered unreliable until this time. */
	uint64_t shaky_until_ms;
	uint64_t blocked_ms; /* when packets stopped getting through; 0: the link is not blocked */
	/* How much the link's current interruption counts: RESET_WEIGHT or OUTAGE_WEIGHT (quality.c), or 0 if the link
	 * is not interrupted. The link is reported as "keeps breaking" when the weights of its recent interruptions add
	 * up to BREAKING_WEIGHT. */
	unsigned break_weight;
	struct {
		uint64_t ended_ms;
		unsigned weight;
	} breaks[QUALITY_BREAKS_MAX]; /* recent interruptions of the link, the latest first */

	/* When this host first saw the current TCP connection established but not yet known to work
	 * (link_facts.is_proven is false). 0: the connection has not been seen in that state. */
	uint64_t unproven_ms;
	unsigned n_hung; /* how many consecutive connections were accepted, and then hung */
	bool has_hung;   /* the current connection is already counted in `n_hung` */
	/* Whether a packet was lost recently. The flag is cleared when the link works again. It is also cleared when
	 * the link is completely down, because the outage explains the loss. */
	bool has_missed_packets;
	uint64_t dialed_ms; /* when the current connection was first sampled */

	/* The values of facts.packets and facts.lost_packets when the packet loss rate was last updated. */
	uint32_t counted_packets, counted_lost;
	double packets, lost; /* sent and lost packets; both counts decay over time */
	/* How many samples showed packet loss. The count restarts after a long period without loss. */
	unsigned n_losses;
	uint64_t lost_ms, heavy_loss_ms;

	struct {
		uint64_t last_ms, queued_bytes, queued_ms;
	} transfer;
	uint64_t slow_ms; /* when a transfer was last slow */
	uint64_t clogged_ms;

	struct {
		/* When the fault was last seen, and until when it is considered active. */
		uint64_t seen_ms, until_ms;
		uint32_t amount;
	} faults[WIRE_LINK_FAULTS];
};

/* Process the latest measurements of the connection. Call this about every QUALITY_SAMPLE_MS, even while there is no
 * connection. */
void quality_sample(struct quality *q, const struct link_facts *facts, uint64_t now_ms);

/* Returns the *slack* of the link: the time that is added to idle timeouts, because a distant, slow or lossy link can
 * be silent for longer and still work. The slack is 0 on a healthy local network. */
uint32_t quality_slack_ms(const struct quality *q);
/* How much to extend timeouts on a link with this round-trip time. Unlike quality_slack_ms(), this ignores packet loss
 * and low speed. */
uint32_t quality_slack_of_distance_ms(uint32_t round_trip_ms);
/* How much to extend the timeouts of a connection that is still in its handshake. */
uint32_t quality_slack_of_handshake_ms(const struct link_facts *f);
/* Whether the link is busy with a slow transfer: it recently delivered data while more data was waiting to be sent. */
bool quality_is_moving(const struct quality *q);
/* Whether a connection was recently reset because the link would have needed several seconds to deliver the data
 * already sent (window_is_clogged()). That data is still queued in the network, and delays the handshake of the next
 * connection. */
bool quality_was_clogged(const struct quality *q);
/* Whether the connection has delivered nothing for so long that a new one should be tried. */
bool quality_is_stuck(const struct quality *q);
/* The same for a connection that is still in its handshake. The handshake's own timeout grows with the round trip, and
 * one slow first packet can raise it to 17 s.
 *
 * A handshake counts as stuck only after at least 4.5 s. */
bool quality_is_handshake_stuck(const struct quality *q);
/* Whether the link is too faulty to rely on in a failover: it is an MTU black hole, keeps breaking, or loses many
 * packets. */
bool quality_is_unreliable(const struct quality *q);
/* Describe the link to node `id`. Reports the worst active fault or, if none is active, the most recent one. */
struct wire_link quality_report(const struct quality *q, uint64_t id);
/* Whether link `a` has a more serious fault than link `b`. */
bool quality_is_worse(const struct wire_link *a, const struct wire_link *b);

#endif
