/* Which points of the history the leader drops. This part has no state. */
#ifndef RFS_REPLICA_RETENTION_H
#define RFS_REPLICA_RETENTION_H

#include "../../store/past.h"

struct retention {
	uint64_t now_ns; /* on the cluster's steady clock, so that no date matters */
	uint64_t keep_s, bytes_max;
};

/* Append the indexes of up to PAST_DROPPED_MAX points to `out`, 8 bytes each. No point may be in the
 * process of being dropped. */
void retention_choose(const struct store *s, const struct retention *limits, struct buf *out);

#endif
