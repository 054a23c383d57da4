/* What the leader drops from the history. */
#ifndef RFS_REPLICA_RETENTION_H
#define RFS_REPLICA_RETENTION_H

#include "thinning.h"

/* Fill the empty `order`, if anything must go. No point may be in the process of being dropped. Without
 * `thinning`, the oldest points go, whatever has changed in them. Returns false if it must be called again soon. */
bool retention_choose(struct store *s, struct thinning *thinning, const struct retention *limits,
                      struct drop_order *order);

#endif
