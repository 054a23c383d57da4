/* Mounts on the host of a standby get no cache lease, so that writes never have to wait for these mounts to drop cached
 * data. The leader recognizes such a mount by the standby's certificate, which the mount uses. See
 * docs/internals/splits.md. */
#ifndef RFS_REPLICA_STANDBY_MOUNTS_H
#define RFS_REPLICA_STANDBY_MOUNTS_H

#include "../core/core.h"

/* The log index of the current Raft configuration, and the time at which this node first saw that configuration
 * committed. Initialize the struct with zeros. */
struct standby_mounts {
	raft_index conf_index;
	uint64_t since_ms;
};

/* Whether the leader must refuse a cache lease to a mount because the mount uses a standby's certificate. `caller` is
 * the id of the mount's certificate (struct fs_caller). */
bool standby_mounts_refuse_lease(const struct core *core, uint64_t caller);

/* Call this in each turn of the event loop, on every node. */
void standby_mounts_work(struct standby_mounts *sm, const struct core *core);
/* Whether `session` belongs to a mount on a standby's host, and certainly holds no cache lease from an earlier leader.
 * A new leader then need not wait for that session. `hold_ms` is how long a cache lease stays valid after its last
 * renewal. */
bool standby_mounts_lack_lease(const struct standby_mounts *sm, const struct core *core,
                               uint64_t session, uint64_t hold_ms);

#endif
