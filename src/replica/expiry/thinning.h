/* When the history is too large, the files and directories that use more than their shares (shares.h) lose their oldest
 * versions. The history consists of *points* (saved states of the tree), and each point has *images* (the old values of
 * the records that changed after it). The leader works in *rounds*, and does each round in small steps:
 *
 *   1. It adds up the sizes of the images of each file and directory.
 *   2. It visits the points, the oldest first. It drops a point if only files above their shares have changed directly
 *      before and after it. From any other point, it removes only the contents of the files that are above their
 *      shares.
 *
 * So a file within its share keeps all its versions, and the points before and after each of its changes. */
#ifndef RFS_REPLICA_THINNING_H
#define RFS_REPLICA_THINNING_H

#include "drop_order.h"

struct retention {
	uint64_t now_ns; /* on the cluster's monotonic clock, so that a wrong date does no harm */
	uint64_t keep_s, bytes_max;
	/* Once no more file contents can be removed, only names, attributes and users' snapshots are left. These may
	 * exceed `bytes_max` by this many bytes. */
	uint64_t excused_max;
};

/* How much the history must still shrink after the files above their shares have lost all that they can. */
struct thinning_rest {
	uint64_t bytes, points;
};

struct thinning;

struct thinning *thinning_new(void);
void thinning_free(struct thinning *t);
/* Abandon the present search for versions to drop, because the sizes that it has measured may be out of date. */
void thinning_restart(struct thinning *t);
/* If the history is too large, do one step of the search for versions to drop. The step may fill `order`, which must be
 * empty. The last step sets `rest` instead. Returns whether another step should follow soon. Do not call this while an
 * earlier drop is in progress. */
bool thinning_step(struct thinning *t, struct store *s, const struct retention *limits,
                   struct drop_order *order, struct thinning_rest *rest);

#endif
