/* What the leader drops from the history. */
#ifndef RFS_REPLICA_RETENTION_H
#define RFS_REPLICA_RETENTION_H

#include "shares.h"

struct retention {
	uint64_t now_ns; /* on the cluster's steady clock, so that no date matters */
	uint64_t keep_s, bytes_max;
	uint64_t
	        excused_max; /* by which names and attributes of the heaviest may exceed `bytes_max` */
};

/* Fill the empty `order`, if anything must go. No point may be in the process of being dropped. Without
 * `shares`, the oldest points of any author go. Returns false if it must be called again soon. */
bool retention_choose(struct store *s, struct shares *shares, const struct retention *limits,
                      struct drop_order *order);

#endif
