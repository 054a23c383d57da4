/* Checks that a time or a log index gives the tree of that moment, or an error (src/model/exact.h). */
#ifndef RFS_SIM_WATCH_TIMES_H
#define RFS_SIM_WATCH_TIMES_H

#include "watch_past.h"

/* Ask `store` for random keys at a random moment after `point`, which it must have. */
void watch_times_check(struct past_watch *w, struct store *store, uint64_t point);

#endif
