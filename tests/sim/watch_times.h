/* Checks that a read of the history at a time or a log index gives the tree of exactly that moment, or an
 * error (src/model/exact.h). */
#ifndef RFS_SIM_WATCH_TIMES_H
#define RFS_SIM_WATCH_TIMES_H

#include "watch_past.h"

/* Check reads of random paths from the history of `store`, at a random moment between `point` and the next point. The
 * history must still have `point`. */
void watch_times_check(struct past_watch *w, struct store *store, uint64_t point);

#endif
