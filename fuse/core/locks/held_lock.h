/* What the mount knows about one lock that the nodes have granted. locks.h has the rules. */
#ifndef RFS_FUSE_HELD_LOCK_H
#define RFS_FUSE_HELD_LOCK_H

#include "../state/mount_state.h"

struct held_lock {
	uint64_t owner; /* the kernel's id for the process or open file that has the lock */
	bool bytes;     /* true for an fcntl(2) lock, false for a flock(2) lock */
	bool lost; /* the nodes no longer have the lock, but the program believes that it does */
	bool is_unclaimed; /* it is a lost shared lock that the mount had granted itself */
	bool has_survived; /* Only for the next locks_lose_all(): the new session has inherited the lock. */
	/* The bytes that the program has locked successfully, and has not unlocked since (lock_ranges.h). */
	struct buf ranges;
	pid_t pid;         /* the process that last took the lock; for flock(2), its thread */
	struct file *file; /* the open file through which the lock was last taken */
	struct buf marked_handles; /* uint64_t; see fencing_mark_file() */
	/* mount.last_handle when its program released it or closed its file; 0: that has not happened, or is not known. */
	uint64_t released_after;
	/* The token with which a read proves the lock. It is 0 if the reply to the LOCK was lost. */
	uint64_t token;
	uint64_t
	        since_index; /* the program has held some bytes without a gap since this log index */
	/* A log index at which the lock is known to have existed, or 0. Its holder may read the versions up to this one. */
	uint64_t confirmed_index;
	bool was_awaited; /* The program made a blocking lock request (FS_F_LOCK_WAIT). */
	bool is_shared;   /* The owner has asked only for shared locks. */
	/* The next three members are for the report that a program has lost this lock (lost_locks.c). */
	bool loss_is_reported;
	uint64_t granted_ms;
	char program[SOURCE_PROGRAM_BYTES];
	/* State of the check whether the lock still exists (lock_probes.h); each grant resets it. */
	struct lock_check {
		bool is_running;
		uint64_t began_ms;
		/* A log index by which the lock was granted; 0 if not known yet. */
		uint64_t min_index;
	} check;
	struct held_lock *prev, *next;           /* in inode->locks */
	struct held_lock *lost_prev, *lost_next; /* in mount->lost_locks */
};

/* Whether no program believes that it has `l`. A released lock stays until its UNLOCK has a reply. If it is lost by then,
 * it fences only the pages that its holder has left unwritten. */
static inline bool held_lock_is_released(const struct held_lock *l)
{
	return l->ranges.len == 0;
}

#endif
