/* Refuses changes on a mount with -o ro, for the two cases in which the kernel's flag is not enough:
 *
 *   - With -o notify, the kernel must treat the mount as writable. It would otherwise refuse the calls with which the
 *     notifier raises events (notify/notify.h).
 *   - With read=available or read=local, a change could depend on old data. So the mount stays read-only even if
 *     `mount -i -o remount,rw` clears the flag without asking raftfs. */
#ifndef RFS_FUSE_READ_ONLY_H
#define RFS_FUSE_READ_ONLY_H

#include <linux/fuse.h>
#include "linux_mount.h"

/* Whether the kernel's request of `len` bytes must fail with EROFS. */
bool read_only_refuses(const struct linux_mount *m, const struct fuse_in_header *request,
                       size_t len);

#endif
