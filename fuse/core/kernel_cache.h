/* Lets the kernel keep attributes and the names of directories for a few milliseconds, so that a system
 * call needs one request instead of two for each part of its path. The name of a file always needs a
 * request. docs/internals/leases.md has the rules and their reasons.
 *
 * A *timed reply* has a timeout above 0. The timeout begins only when the calling thread handles the
 * reply, which may be much later. So the mount follows each timed reply through two states:
 *
 *   struct timed_reply     written; the thread may not have handled it yet
 *   struct timed_object    handled; the kernel may use the object until a known time */
#ifndef RFS_FUSE_KERNEL_CACHE_H
#define RFS_FUSE_KERNEL_CACHE_H

#include "mount_state.h"

#define KERNEL_CACHE_MS 4u /* the timeout */
/* A timed reply is written at least so long before the cache lease ends. */
#define KERNEL_CACHE_MARGIN_MS 350u

/* The timeouts of a reply, in seconds. */
struct kernel_timeouts {
	double name_s, attr_s;
};

/* Choose the timeouts for the reply to the LOOKUP or GETATTR `r`, which has found `attr`. The reply
 * must follow at once. */
struct kernel_timeouts kernel_cache_choose(const struct request *r, const struct fs_attr *attr);

/* Thread `tid` has sent a request, so it has handled its previous reply. */
void kernel_cache_note_request(struct mount *m, pid_t tid);

/* This mount has renamed a directory. */
void kernel_cache_note_move(struct mount *m);

/* The mount gives up an object of its cache lease, or OBJECT_ALL. If the kernel cannot drop the object at
 * once, the client confirms nothing until the timeout has passed. */
void kernel_cache_drop(struct mount *m, uint64_t object);

void kernel_cache_start(struct mount *m);
void kernel_cache_check(struct mount *m); /* MOUNT_TIMER_KERNEL_CACHE is due */
void kernel_cache_free(struct mount *m);

#endif
