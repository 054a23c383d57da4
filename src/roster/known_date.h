/* The date by which a node signs certificates and judges tokens and deadlines.
 *
 * That is the date on the host's clock, unless the clock is behind a date that the node has already seen. A host
 * without a battery boots with such a clock. The node then counts on from the later date, with its monotonic clock.
 *
 * The later date may be the wrong one. So the node accepts a clock that stays behind for some time, unless that clock
 * shows a date before KNOWN_DATE_MIN_S.
 *
 * A node that was off for long has not seen the present date, so the nodes tell each other the dates of their clocks. A
 * node that doubts its own clock uses the latest of these. Any other node uses them only if most clocks are ahead of its
 * own.
 *
 * No function here does I/O or reads a clock. Dates are seconds since 1970. */
#ifndef RFS_ROSTER_KNOWN_DATE_H
#define RFS_ROSTER_KNOWN_DATE_H

#include <stdbool.h>
#include <stdint.h>

#define KNOWN_DATE_MIN_S   1767225600 /* 2026-01-01, before the first release */
#define KNOWN_DATE_SLACK_S 60         /* a smaller step back is accepted at once */
/* How long a clock must stay behind. After a boot, the host may still be waiting for its time server. A step back on a
 * running host is usually a correction. */
#define KNOWN_DATE_BOOT_MS 600000u
#define KNOWN_DATE_STEP_MS 10000u
#define KNOWN_DATE_PEERS   16u

/* The last date that another node has told. */
struct told_date {
	uint64_t node_id; /* 0: unused */
	int64_t date_s;
	uint64_t at_ms;
	/* A date that steps back may come from a delayed message. So the step is added again until `step_ends_ms`. */
	int64_t step_s;
	uint64_t step_ends_ms;
};

/* At the start, set `date_s` to the saved date or 0, and the rest to zero. */
struct known_date {
	int64_t date_s;        /* the last accepted date */
	uint64_t at_ms;        /* when that was, on the monotonic clock */
	uint64_t accept_at_ms; /* when to accept a clock that is behind; 0: not planned */
	int64_t to_tell_s;     /* see known_date_of_clock() */
	bool has_accepted;
	struct told_date told[KNOWN_DATE_PEERS];
};

/* Returns the date to use when the host's clock shows `clock_s`. Call this regularly. */
int64_t known_date_update(struct known_date *d, int64_t clock_s, uint64_t now_ms);
/* The date to tell other nodes, as of the last known_date_update(): that of the clock or, if that is impossible, the one
 * counted on from the last accepted date. 0: the node cannot say which of two dates is right. */
int64_t known_date_of_clock(const struct known_date *d);
/* Another node has told `date_s`, a result of its known_date_of_clock(). */
void known_date_hear(struct known_date *d, uint64_t node_id, int64_t date_s, uint64_t now_ms);

#endif
