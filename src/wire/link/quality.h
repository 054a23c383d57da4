/* Judges the link to one other host by samples of its connections, and remembers its faults for a quarter of an hour.
 *
 * A process that restarts, hangs or refuses this one is no fault of the link. So each fault needs evidence from the
 * network: lost packets, or the same process before and after an outage. */
#ifndef RFS_WIRE_LINK_QUALITY_H
#define RFS_WIRE_LINK_QUALITY_H

#include "../codec.h"
#include "facts.h"

#define QUALITY_SAMPLE_MS     250u
#define QUALITY_MEMORY_MS     (15u * 60 * 1000)
#define QUALITY_SLACK_MS_MAX  5000u
#define QUALITY_SLACK_POOR_MS 2000u /* of a link that is slow or loses packets */
/* A connection is given up only after this many times its slack, because TCP doubles its pauses between retries. */
#define QUALITY_SLACKS     3u
#define QUALITY_BREAKS_MAX 16u
/* With link_facts.probes_mtu, each direction of a connection can be silent for about 3 s, and then work. */
#define QUALITY_MTU_PROBING_MS 7000u

/* Begins as zeros. A time of 0 means "never", or "not now". */
struct quality {
	struct link_facts facts; /* the latest sample */
	uint64_t sampled_ms;
	/* When bytes have last moved that others wait for, here or on a further link. */
	uint64_t progress_ms;

	uint64_t worked_ms;      /* when the link last worked */
	uint64_t run;            /* at the other end, at that time */
	uint64_t shaky_until_ms; /* its breaks make it unreliable until then */
	uint64_t blocked_ms;     /* since when no packet gets through */
	unsigned break_weight;   /* of the present interruption */
	struct {
		uint64_t ended_ms;
		unsigned weight;
	} breaks[QUALITY_BREAKS_MAX]; /* the latest first */

	uint64_t unproven_ms;    /* since when the connection is accepted, but not proven */
	unsigned n_hung;         /* such connections in a row */
	bool has_hung;           /* the present one is among them */
	bool has_missed_packets; /* since the link last worked, or was last down */
	uint64_t dialed_ms;      /* when the present connection was first sampled */

	/* The counters of `facts`, as far as they are judged. */
	uint32_t counted_packets, counted_lost;
	double packets, lost; /* these fade with time */
	unsigned n_losses;    /* samples with a loss, without a long pause */
	uint64_t lost_ms, heavy_loss_ms;

	struct {
		uint64_t last_ms, queued_bytes, queued_ms;
	} transfer;
	uint64_t slow_ms; /* when a transfer was last slow */
	uint64_t clogged_ms;

	struct {
		uint64_t seen_ms, until_ms; /* it counts as present until `until_ms` */
		uint32_t amount;
	} faults[WIRE_LINK_FAULTS];
};

/* Call this about every QUALITY_SAMPLE_MS, also while there is no connection. */
void quality_sample(struct quality *q, const struct link_facts *facts, uint64_t now_ms);

/* The *slack* of a link: how much longer than a good link it can be silent although it works. Time limits for silence
 * grow by it. It is 0 on a local network. */
uint32_t quality_slack_ms(const struct quality *q);
uint32_t quality_slack_of_distance_ms(uint32_t round_trip_ms); /* the part that needs no memory */
uint32_t quality_slack_of_handshake_ms(const struct link_facts *f); /* of a new connection */
/* Whether bytes have just moved, while more were waiting. */
bool quality_is_moving(const struct quality *q);
/* Whether a connection was just reset because of window_is_clogged(). Its data then delays the next handshake. */
bool quality_was_clogged(const struct quality *q);
/* Whether the connection has delivered nothing for so long that a new one should be tried. */
bool quality_is_stuck(const struct quality *q);
bool quality_is_unreliable(const struct quality *q); /* see struct wire_link */
/* Describe the link to node `id`, with its worst present fault, or else with its latest one. */
struct wire_link quality_report(const struct quality *q, uint64_t id);
/* Whether `a` has a fault that matters more than that of `b`. */
bool quality_is_worse(const struct wire_link *a, const struct wire_link *b);

#endif
