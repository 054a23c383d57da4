/* What the mount knows about one lock that the nodes have granted. locks.h has the rules. */
#ifndef RFS_FUSE_HELD_LOCK_H
#define RFS_FUSE_HELD_LOCK_H

#include "../state/mount_state.h"

struct held_lock {
	uint64_t owner; /* the kernel's id for the process or open file that has the lock */
	bool bytes;     /* true for an fcntl(2) lock, false for a flock(2) lock */
	/* The lock is lost, because the cluster has ended the mount's session. */
	bool lost;
	/* The nodes have refused the claim of this shared lock, so its holder must not read later versions. */
	bool is_unclaimed;
	bool has_survived; /* Only for the next locks_lose_all(): the new session has inherited the lock. */
	/* The bytes that the program has locked successfully, and has not unlocked since (lock_ranges.h). */
	struct buf ranges;
	pid_t pid;         /* the thread that last took the lock */
	struct file *file; /* the open file through which the lock was last taken */
	/* The fencing token that writes under this lock carry. It is 0 if the reply to the LOCK was lost. */
	uint64_t token;
	/* A log index at which the lock is known to have existed, or 0. Its holder may read the versions up to this one. */
	uint64_t confirmed_index;
	bool was_awaited; /* The program made a blocking lock request (FS_F_LOCK_WAIT). */
	bool is_shared;   /* The owner has asked only for shared locks. */
	/* The next three members are for the report that a program has lost this lock (lost_locks.c). */
	bool loss_is_reported;
	uint64_t granted_ms;
	char program[SOURCE_PROGRAM_BYTES];
	/* The mount's session is still alive, but the nodes no longer have the lock, as after `raftctl lock break`. */
	bool is_broken;
	/* State of the check whether the lock still exists (lock_probes.h); each grant resets it. */
	struct lock_check {
		bool is_running;
		uint64_t began_ms;
		/* A log index by which the lock was granted; 0 if not known yet. */
		uint64_t min_index;
	} check;
	struct held_lock *prev, *next; /* in inode->locks */
};

#endif
