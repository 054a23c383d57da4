/* Saves all that the core of a mount knows, with the session of its client, so that another process
 * can continue the mount (docs/internals/handover.md). records.h describes the format. */
#ifndef RFS_FUSE_SAVED_CORE_H
#define RFS_FUSE_SAVED_CORE_H

#include "mount_state.h"

/* Append the state to `out`. Call this between two events. It changes nothing, so the mount can
 * continue. But once another core has begun with the state, `m` must get no further event. */
void saved_core_write(const struct mount *m, struct buf *out);

/* Load a state into `m` and its client, between mount_init() and mount_begin(). Sends nothing.
 * *requests borrows from `state`, and is for resume_requests(), which must follow mount_begin().
 * m->inherited_replies also borrows from `state`.
 * After an error the client is unchanged, and `m` needs mount_free(). Errors: RFS_ECORRUPT;
 * RFS_EVERSION: a later release has added something; -EBUSY: the client has a session. */
int saved_core_load(struct mount *m, const void *state, size_t n, struct reader *requests,
                    struct rfs_err *err);

#endif
