/* The lock of a data directory: flock(2) on a file that contains the pid of the node. If the node exited with an error,
 * the error follows the pid, for `raftctl doctor`: a newline, "CODE MESSAGE", a NUL, and its enum repair_failure as one
 * digit. Earlier releases write nothing after the message, and stop reading at the NUL. This file already has a disk
 * block, so the error can be written even if the disk is full.
 *
 * The functions with `fd` store a file descriptor there, or -1. The caller closes it, even after an error; that
 * releases the lock. Errors: -EBUSY: another process holds the lock; -errno. */
#ifndef RFS_DATADIR_LOCK_H
#define RFS_DATADIR_LOCK_H

#include <sys/types.h>
#include "../base/err.h"
#include "../model/repair_failure.h"

/* Take the lock for a node, and create the lock file if it is missing. Blocks for up to half a second. */
[[nodiscard]] int datadir_lock_for_node(const char *dir, int *fd, struct rfs_err *err);
/* Take the lock for a tool that changes the directory. Fails if no node has ever used the directory. */
[[nodiscard]] int datadir_lock_for_change(const char *dir, int *fd, struct rfs_err *err);
/* Take a shared lock for a tool that only reads. If no node has ever used the directory, returns 0, and
 * *fd is -1. */
[[nodiscard]] int datadir_lock_for_reading(const char *dir, int *fd, struct rfs_err *err);

/* Check that no process uses the directory, which need not exist. Error: -EBUSY. */
[[nodiscard]] int datadir_check_unused(const char *dir, struct rfs_err *err);

/* Record in the lock file the error that makes the node exit. Pass NULL once the node has started, to erase an earlier
 * error. `fd` is from datadir_lock_for_node(). Ignores write errors. */
void datadir_note_failure(int fd, const struct rfs_err *failure);

struct datadir_lock_state {
	bool is_held; /* a running node holds the lock */
	uid_t owner;
	long pid;               /* the process id of the node that started last; 0: not known */
	struct rfs_err failure; /* the error with which the node last exited; code 0: none */
};

/* Read the lock file, and test whether a node holds the lock. Returns 0 or -errno. The test takes the lock for a
 * moment. That does not disturb a node that is starting, because the node waits for the lock. */
[[nodiscard]] int datadir_probe_lock(const char *dir, struct datadir_lock_state *state);

#endif
