/* With read=local, no answer may be older than what the mount has already read or written. But the
 * kernel drops a name only when its timeout has passed. While the kernel may still use a name that has
 * changed, the mount therefore answers only from its cache, which has nothing newer than this name. The
 * replies that follow from the answer of a node wait here.
 *
 * Rejected: FUSE_NOTIFY_INVAL_ENTRY, because it needs the lock of the directory, and a caller that waits
 * for a reply may hold this lock. */
#ifndef RFS_FUSE_HELD_REPLIES_H
#define RFS_FUSE_HELD_REPLIES_H

#include "mount_state.h"

/* Call these around the handling of a node's answer. */
void held_replies_begin(struct mount *m);
void held_replies_end(struct mount *m);

/* The owner of the session calls this for each reply. True: the mount has copied the reply, and passes
 * it to mount_kernel.write_reply() later. */
bool held_replies_take(struct mount *m, const struct iovec *iov, int count);
/* The kernel has dropped the changed names, or the mount ends. */
void held_replies_write(struct mount *m);

/* Take over the replies of the mount's previous process. False: they are damaged. */
bool held_replies_load(struct mount *m, const uint8_t *bytes, size_t len);

#endif
