/* Finds the file systems that are mounted inside this mount, in any mount namespace.
 *
 * If the lookup of a cached name fails, older kernels drop the name, and unmount everything at and
 * below it, unless the error is EINTR or ENOMEM (fuse_dentry_revalidate() in Linux). So the lookup
 * of such a name must not fail with ETIMEDOUT. */
#ifndef RFS_FUSE_SUBMOUNTS_H
#define RFS_FUSE_SUBMOUNTS_H

#include "../linux_mount.h"

/* Whether this kernel drops a cached name, and unmounts what is below it, when its lookup fails. Linux 6.12 does, and
 * Linux 7.3 does not. */
bool submounts_kernel_drops_names(void);

/* Whether something is mounted at or below `name` in the directory `parent`. Reads /proc. */
bool submounts_are_below(struct linux_mount *m, uint64_t parent, const char *name);

#endif
