/* Saves and loads a mount's state, so that another raftfs process can continue the mount (docs/internals/mount-design.md).
 * The state includes the open files, the locks and the session with the cluster. records.h describes the format. */
#ifndef RFS_FUSE_SAVED_CORE_H
#define RFS_FUSE_SAVED_CORE_H

#include "../state/mount_state.h"

/* Append the mount's state to `out`. Call this only from the event loop, and not while the mount is handling an event.
 * It changes nothing, so the mount can continue. But once another process has begun to serve with this state, `m` must
 * get no further event. */
void saved_core_write(const struct mount *m, struct buf *out);

/* Whether a release before 1.3.0 has written this state. It lacks fields, so it must not be loaded. */
bool saved_core_predates_1_3(const void *state, size_t n);

/* Load a saved state into `m` and its client. Call this between mount_init() and mount_begin(). It sends nothing. Pass
 * *requests to resume_requests() after mount_begin(). *requests points into `state`.
 *
 * Returns RFS_ECORRUPT if the state is invalid, RFS_EVERSION if it has a record of a later release, and -EBUSY if the
 * client already has a session. After an error the client is unchanged, and the caller must call mount_free(). */
[[nodiscard]] int saved_core_load(struct mount *m, const void *state, size_t n,
                                  struct reader *requests, struct rfs_err *err);

#endif
