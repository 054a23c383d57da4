/* The mounts on the host of a standby get no cache lease, so that no change waits for them. Their certificate is that of
 * the standby. docs/internals/sites.md shows why a new leader need not wait for them either. */
#ifndef RFS_REPLICA_STANDBY_MOUNTS_H
#define RFS_REPLICA_STANDBY_MOUNTS_H

#include "../core/core.h"

/* Since when this node has known that the present members are committed. Begins as zeros. */
struct standby_mounts {
	raft_index conf_index;
	uint64_t since_ms;
};

/* Whether the leader must refuse a lease to the certificate with this id (struct fs_caller). */
bool standby_mounts_refuse_lease(const struct core *core, uint64_t caller);

/* Call this in each turn, on every node. */
void standby_mounts_work(struct standby_mounts *sm, const struct core *core);
/* Whether `session` certainly has no lease of an earlier leader. Such a lease ends `hold_ms` after its renewal. */
bool standby_mounts_lack_lease(const struct standby_mounts *sm, const struct core *core,
                               uint64_t session, uint64_t hold_ms);

#endif
