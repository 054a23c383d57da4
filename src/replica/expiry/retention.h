/* Chooses what the leader drops from the history. */
#ifndef RFS_REPLICA_RETENTION_H
#define RFS_REPLICA_RETENTION_H

#include "thinning.h"

/* If the history exceeds `limits`, add what must be dropped to `order`, which must be empty. If `thinning` is NULL, the
 * oldest saved states are dropped, no matter which files fill the history.
 *
 * Returns false if the search is not finished; then call this again soon. Do not call it while an earlier drop is in
 * progress. */
bool retention_choose(struct store *s, struct thinning *thinning, const struct retention *limits,
                      struct drop_order *order);

#endif
