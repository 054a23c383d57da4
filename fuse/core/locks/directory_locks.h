/* Makes an exclusive flock(2) lock of a directory exclude other hosts, as databases such as Badger need.
 *
 * The kernel grants such a lock without asking the mount. But the mount knows which thread has opened the directory,
 * and /proc shows the locks of that thread. So before the holder first uses a name in the directory, the mount *mirrors*
 * the lock: it takes the same lock in the cluster. The holder's requests wait for that. They wait at most for the time
 * of -o timeout= if another host has the lock, because the kernel blocks the directory for other programs meanwhile.
 * After that, they fail with ENOLCK.
 *
 * These functions decide. ops/directory_mirrors.c sends the requests. docs/internals/mount-design.md gives the
 * reasons. */
#ifndef RFS_FUSE_DIRECTORY_LOCKS_H
#define RFS_FUSE_DIRECTORY_LOCKS_H

#include "held_lock.h"

/* The owner of each mirror. The kernel lets only one open file of a directory have an exclusive lock. */
#define DIRECTORY_LOCK_OWNER 1u

enum directory_verdict {
	DIRECTORY_GO,
	DIRECTORY_WAIT,  /* in mount.directories.waiters */
	DIRECTORY_TAKEN, /* fail, because another host has the lock */
};

/* Decide about a request that is about to be sent. This may begin a mirror, and extend *deadline_ms. */
enum directory_verdict directory_locks_judge(struct request *r, uint64_t *deadline_ms);

/* Returns the lock that the cluster has granted for `d`, or NULL. */
struct held_lock *directory_locks_find_granted(struct mount *m, const struct open_directory *d);

/* Ask /proc whether the holder of the mirrored directory `d` still has its lock. */
enum flock_answer directory_locks_check_holder(const struct mount *m, struct open_directory *d);
/* Find a process that holds the lock of `d`, through another open file than `except`, which may be NULL. */
bool directory_locks_find_next_holder(struct mount *m, const struct open_directory *d,
                                      const struct file *except, struct directory_holder *holder);
/* Begin a mirror if any process that has opened `d` holds its lock. `d` must have no mirror. */
void directory_locks_mirror_next_holder(struct mount *m, struct open_directory *d);

#endif
