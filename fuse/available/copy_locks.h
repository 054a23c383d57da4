/* Finds the files in the mount's local copy that a writer may have left half changed. During an outage, the mount
 * grants no shared lock on them (core/ops/optimistic_grant.h).
 *
 * Before each update of the copy, the mount lists all locks of the cluster. A fetched file is known to be complete if
 * that list has no exclusive lock on it, and the file has not changed since. Any other file gets the flag COPY_LOCKED,
 * and is fetched again when its exclusive lock is gone. */
#ifndef RFS_FUSE_AVAILABLE_COPY_LOCKS_H
#define RFS_FUSE_AVAILABLE_COPY_LOCKS_H

#include "copy.h"
#include "inode_set.h"
#include "../../src/client/client.h"

struct copy_locks {
	/* The caller sets the next three members, and zeroes the others. */
	struct client *client;
	void (*on_listed)(void *ctx);
	void *ctx;

	struct client_req *req; /* the request for the list of locks, or NULL */
	/* The log index at which reading the list of locks began, or 0 if there is no valid list. */
	uint64_t index;
	/* The files on which some client holds an exclusive lock, according to the cluster's list of locks. */
	struct inode_item *locked;
	/* The files that were flagged COPY_LOCKED, because they may be half changed. */
	struct inode_item *flagged;
};

/* Read the list of the cluster's locks, and call on_listed later. Without a quorum, the request waits. */
void copy_locks_list(struct copy_locks *l);
void copy_locks_cancel(struct copy_locks *l);
void copy_locks_free(struct copy_locks *l);

/* A file that was copied into `c` while it was locked may be half changed. Add each such file to `wanted` if it is now
 * unlocked, so that it is fetched again. Call this after on_listed was called. */
void copy_locks_want_released(struct copy_locks *l, const struct copy *c,
                              struct inode_item **wanted);
/* Set COPY_LOCKED in the copied file `n` if a writer may have left it half changed. `n` must have been fetched after
 * the list of locks was complete (on_listed).
 *
 * A file that was changed in the last seconds before an outage can keep COPY_LOCKED, although its writer has finished.
 * Shared locks of that file then wait until the outage ends. */
void copy_locks_flag(struct copy_locks *l, struct copy_inode *n);

#endif
