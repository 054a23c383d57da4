/* The lock of a data directory: flock(2) on a file that contains the pid of the node.
 *
 * The functions with `fd` store a file descriptor there, or -1. The caller closes it, also after an
 * error; that releases the lock. Errors: -EBUSY: another process has the lock; -errno. */
#ifndef RFS_DATADIR_LOCK_H
#define RFS_DATADIR_LOCK_H

#include <sys/types.h>
#include "../base/err.h"

/* For the node. Creates the file. Blocks for up to half a second. */
int datadir_lock_for_node(const char *dir, int *fd, struct rfs_err *err);
/* For a tool that changes the directory. Fails if no node has ever used it. */
int datadir_lock_for_change(const char *dir, int *fd, struct rfs_err *err);
/* For a tool that only reads. If no node has ever used the directory, returns 0, and *fd is -1. */
int datadir_lock_for_reading(const char *dir, int *fd, struct rfs_err *err);

/* Check that no process uses the directory, which need not exist. Error: -EBUSY. */
int datadir_check_unused(const char *dir, struct rfs_err *err);
/* Get the owner of the lock file. Returns -EWOULDBLOCK if a node has the lock, else 0 or -errno. A
 * node that starts at this moment is not disturbed, because it waits for the lock. */
int datadir_probe_lock(const char *dir, uid_t *owner);

#endif
