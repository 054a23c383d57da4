/* When the history is too large, the places that use more than their shares (shares.h) lose their oldest
 * versions. The leader works in rounds, and each round in small steps:
 *
 *   1. It adds up the images of each place.
 *   2. It visits the points from the oldest on. A point is dropped if only such places have changed
 *      directly before and after it. Any other point only loses the contents of their images.
 *
 * So a place within its share keeps all its versions, and the points on both sides of each change. */
#ifndef RFS_REPLICA_THINNING_H
#define RFS_REPLICA_THINNING_H

#include "drop_order.h"

struct retention {
	uint64_t now_ns; /* on the cluster's steady clock, so that no date matters */
	uint64_t keep_s, bytes_max;
	uint64_t excused_max; /* by which names, attributes and snapshots may exceed `bytes_max` */
};

/* What the places above their shares could not give up, although it must go. */
struct thinning_rest {
	uint64_t bytes, points;
};

struct thinning;

struct thinning *thinning_new(void);
void thinning_free(struct thinning *t);
/* Abandon the round, because its numbers may be out of date. */
void thinning_restart(struct thinning *t);
/* Do one step, if the history is too large. It may fill the empty `order`, or else set `rest`. No point may be in
 * the process of being dropped. Returns whether another step should follow soon. */
bool thinning_step(struct thinning *t, struct store *s, const struct retention *limits,
                   struct drop_order *order, struct thinning_rest *rest);

#endif
