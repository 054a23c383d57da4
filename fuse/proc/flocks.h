/* Finds the flock(2) locks of a thread in /proc/PID/fdinfo/.
 *
 * Rejected: /proc/locks. Reading it stops all locking on the host, waits for an RCU grace period, and takes longer with
 * each lock. In a container, it also hides a lock whose first process has exited, as after `flock 9` in a script. */
#ifndef RFS_FUSE_PROC_FLOCKS_H
#define RFS_FUSE_PROC_FLOCKS_H

#include "../core/shell.h"

/* Implements mount_processes.find_flock. */
enum flock_answer flocks_find(const struct mount *m, pid_t tid, uint64_t ino,
                              struct flock_search *s);

#endif
