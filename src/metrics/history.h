/* Keeps a node's measurements of the last five minutes, one a second, so that the web page can draw
 * them at once. Thread: one at a time. */
#ifndef RFS_METRICS_HISTORY_H
#define RFS_METRICS_HISTORY_H

#include "histogram.h"

#define HISTORY_SECONDS 300u

/* Counters since the process started. The history stores their increase in each second. */
struct history_totals {
	uint64_t writes, reads, bytes;
	struct histogram commit, read, sync;
};

struct history_sample {
	uint64_t at_s;          /* time in seconds since 1970 */
	uint32_t writes, reads; /* per second */
	uint64_t bytes;         /* bytes of changes, per second */
	uint32_t commit_p50_us, commit_p99_us, read_p50_us, read_p99_us, sync_p99_us;
};

struct history {
	struct history_totals before;
	struct history_sample ring[HISTORY_SECONDS];
	uint64_t n_ever;
};

/* The sample for counters that have grown from `was` to `now` in `elapsed_ms`. */
struct history_sample history_between(const struct history_totals *was,
                                      const struct history_totals *now, uint64_t at_s,
                                      uint64_t elapsed_ms);
/* Add a sample: how much the counters `now` have grown since the last call, `elapsed_ms` ago. */
void history_take(struct history *h, const struct history_totals *now, uint64_t at_s,
                  uint64_t elapsed_ms);
/* Call `each` for the samples after the time `after_s`, oldest first. */
void history_each(const struct history *h, uint64_t after_s,
                  void (*each)(void *ctx, const struct history_sample *s), void *ctx);

#endif
