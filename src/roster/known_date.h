/* The wall-clock time that a node uses to sign certificates, and to check tokens and deadlines.
 *
 * This is normally the host's system time. But the system clock can jump back, for example when a host without an RTC
 * battery boots. The node then distrusts the system clock, and estimates the time instead: it takes the last system
 * time that it accepted, and adds the time that has since passed on its monotonic clock.
 *
 * A backward jump may also correct a clock that was ahead. So if the system clock stays behind for a while, the node
 * trusts that clock again, unless the clock shows a time before KNOWN_DATE_MIN_S.
 *
 * After a long downtime, the estimate is behind too, so the nodes send each other their system times. A node that
 * distrusts its own clock uses the latest of the received times and its own estimate. A node that trusts its own clock
 * uses the received times only if a majority of the clocks is ahead of its own.
 *
 * No function here does I/O or reads a clock. Wall-clock times are seconds since 1970. */
#ifndef RFS_ROSTER_KNOWN_DATE_H
#define RFS_ROSTER_KNOWN_DATE_H

#include <stdint.h>

#define KNOWN_DATE_MIN_S   1767225600 /* 2026-01-01, before the first release */
#define KNOWN_DATE_SLACK_S 60         /* the clock may jump back this far and still be trusted */
/* How long the node waits before it trusts a system clock that has jumped back. After a boot, it waits
 * KNOWN_DATE_BOOT_MS, because the host may not have reached its time server yet. On a running host, it waits only
 * KNOWN_DATE_STEP_MS, because a backward jump is then usually a correction. */
#define KNOWN_DATE_BOOT_MS 600000u
#define KNOWN_DATE_STEP_MS 10000u
#define KNOWN_DATE_PEERS   16u

/* The last wall-clock time that another node reported. */
struct told_date {
	uint64_t node_id; /* 0: this entry is unused */
	int64_t date_s;
	uint64_t at_ms;
	/* If the other node's time seems to jump back, its message may only have been delayed. So until `step_ends_ms`,
	 * this node cancels the jump by adding `step_s`, the size of the jump, to the reported time. */
	int64_t step_s;
	uint64_t step_ends_ms;
};

/* To initialize, set `date_s` to the time that was saved on disk or to 0, and all other fields to zero. */
struct known_date {
	int64_t date_s;        /* the last system time that the node accepted */
	uint64_t at_ms;        /* when `date_s` was accepted, on the monotonic clock */
	uint64_t accept_at_ms; /* when to trust the clock again after it jumped back; 0: unset */
	int64_t to_tell_s; /* the date that this node sends to other nodes; see known_date_of_clock() */
	bool has_accepted;
	struct told_date told[KNOWN_DATE_PEERS];
};

/* Returns the wall-clock time that the node should use when the system clock shows `clock_s`. Call this regularly. */
int64_t known_date_update(struct known_date *d, int64_t clock_s, uint64_t now_ms);
/* Returns the time to report to other nodes, as of the last known_date_update(). The result is normally the system
 * time. If the system time is before KNOWN_DATE_MIN_S, the result is the last trusted time plus the time elapsed since.
 * Returns 0 while the node is unsure whether a backward jump of its clock was a correction. */
int64_t known_date_of_clock(const struct known_date *d);
/* Record that node `node_id` reported the time `date_s`. That node got the time from known_date_of_clock(). */
void known_date_hear(struct known_date *d, uint64_t node_id, int64_t date_s, uint64_t now_ms);

#endif
