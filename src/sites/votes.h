/* Waits until the standbys have become voters after a takeover or a switchover. */
#ifndef RFS_SITES_VOTES_H
#define RFS_SITES_VOTES_H

#include "sites.h"

/* Wait until all nodes in ask->members are voters, and the membership change is complete. The timeout restarts whenever
 * one of these nodes makes progress in catching up. Returns the status of all nodes, or NULL after a timeout or
 * Ctrl-C. */
const struct survey *votes_wait(struct cluster *c, const struct wire_admin *ask);
/* Like votes_wait(), but also set `*is_locked_out` and return NULL as soon as node `id` rejects this host. */
const struct survey *votes_wait_unless_locked_out(struct cluster *c, const struct wire_admin *ask,
                                                  raft_id id, bool *is_locked_out);

#endif
