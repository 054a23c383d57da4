/* The protocol versions below FS_VERSION_MIN. No program speaks them, but stored logs and backups use them, and each of
 * their entries must keep its meaning. */
#ifndef RFS_STORE_VERSIONS_H
#define RFS_STORE_VERSIONS_H

#include "../../model/op.h"

#define FS_VERSION_FIRST                                                                           \
	1u /* of raftfs 0.1.0, and of each store until a log entry raises its version */
#define FS_VERSION_0_2 3u
#define FS_VERSION_0_3 4u
#define FS_VERSION_0_4 5u
#define FS_VERSION_1_0 6u
#define FS_VERSION_1_1 7u
#define FS_VERSION_1_2 8u

/* Features that change the effect of a log entry. The value of a feature is the first version that has it, and the store
 * asks store_has(). Old logs must keep the earlier behaviour, which each comment describes. The larger pieces of code for
 * that behaviour are in ../older/. A running cluster has at least the features of FS_VERSION_MIN. */
enum store_feature {
	/* Earlier protocol versions measure times to live with the leader's system time, and not with the cluster's
	 * steady clock. */
	FEATURE_STEADY_CLOCK = FS_VERSION_0_2,
	/* In earlier protocol versions, only regular files are kept for a while after their removal. The store frees
	 * them by their age (linger_age.h), and not when the leader says so. */
	FEATURE_FREE = FS_VERSION_0_2,
	/* In earlier protocol versions, a removal updates the inodes of all its files at once, however many they
	 * are. */
	FEATURE_PENDING_UNLINKS = FS_VERSION_0_2,
	/* Earlier protocol versions do not record who made a change. */
	FEATURE_AUTHORS = FS_VERSION_0_2,
	/* In earlier protocol versions, an inode does not record when its data was last overwritten, as opposed to
	 * appended to. */
	FEATURE_REWRITTEN_AT = FS_VERSION_0_2,
	/* In earlier protocol versions, a change does not reset a file's timestamp to the current time if the timestamp
	 * is far in the future. */
	FEATURE_TIME_CORRECTION = FS_VERSION_0_2,
	/* In earlier protocol versions, the buffer for an operation's result (s->out) is also used to encode access
	 * control lists. So a request of etcd's API that writes such a list overwrites its own result. */
	FEATURE_ACL_BUFFER = FS_VERSION_0_2,
	/* In earlier protocol versions, only the operation WRITE obeys the flag FS_F_TRUNC. */
	FEATURE_TRUNCATE_FIRST = FS_VERSION_0_2,
	/* A mount may give a lock to a process first, and report that to the cluster afterwards. This report is a
	 * *claim*. Earlier protocol versions do not record which mount has last released the lock, so any mount may
	 * send a claim. These versions also reject a claim that exceeds the limits on the number of locks. */
	FEATURE_LOCK_KEEPER = FS_VERSION_0_2,
	/* etcd's API shows each session as a lease, so the lease ids of sessions are reserved. After a restore from a
	 * backup, sessions get ids from a new range. Earlier protocol versions do not reserve that range, so an etcd
	 * client can give its own lease the id of a session. */
	FEATURE_EPOCH_LEASES = FS_VERSION_0_2,
	/* In earlier protocol versions, a change of a file with several hard links is reported under only one of its
	 * names. */
	FEATURE_ALL_NAMES = FS_VERSION_0_2,

	/* In earlier protocol versions, changes and locks do not record the program, the user and the job (a terminal
	 * or script) that they come from. */
	FEATURE_SOURCES = FS_VERSION_0_3,
	/* In earlier protocol versions, no directory has a sorted index of its names. */
	FEATURE_SORTED = FS_VERSION_0_3,
	/* In earlier protocol versions, a directory with access rules cannot be renamed or removed. */
	FEATURE_ZONE_MOVES = FS_VERSION_0_3,
	/* In earlier protocol versions, the history sometimes saves a wrong old value of a record: when removed files
	 * are freed, or when one log entry both creates and removes a name. */
	FEATURE_EXACT_IMAGES = FS_VERSION_0_3,
	/* In earlier protocol versions, a Raft snapshot does not contain the recent events for watches (the Z
	 * records). */
	FEATURE_SENT_EVENTS = FS_VERSION_0_3,

	/* In earlier protocol versions, the store and not the leader decides which states of the tree the history
	 * keeps. history.h has those rules. */
	FEATURE_POINT_POLICY = FS_VERSION_0_4,
	/* In earlier protocol versions, RESTORE cannot read its steps from a file that was uploaded beforehand, and
	 * cannot replace a file. */
	FEATURE_LARGE_RESTORE = FS_VERSION_0_4,
	/* In earlier protocol versions, each step of a RESTORE must fit into the quotas, and not only its final
	 * result. */
	FEATURE_RESULT_QUOTA = FS_VERSION_0_4,
	/* In earlier protocol versions, DEPLOY ignores whether a step asks for an etcd key with or without a leading
	 * slash. */
	FEATURE_PLAN_SPELLING = FS_VERSION_0_4,
	/* In earlier protocol versions, a lock request that has waited is granted without a new check against the
	 * limits and against other mounts' memory mappings. */
	FEATURE_WAITING_MAPS = FS_VERSION_0_4,

	/* In earlier protocol versions, a lock request also waits for earlier requests that conflict with it, unless
	 * its owner already holds a lock. */
	FEATURE_LOCKS_PASS = FS_VERSION_1_0,

	/* In earlier protocol versions, truncating a lingering file (one that is removed but not freed yet) subtracts
	 * its bytes from the used space a second time. The used space is then too low until the file is freed. */
	FEATURE_SHRUNK_LINGERING = FS_VERSION_1_1,

	/* In earlier protocol versions, the history has less information about changes that no history point shows:
	 * - A point does not record the jobs whose later changes may be hidden (store/past/hidden.h).
	 * - A saved old record does not say whether it was replaced only by internal cleanup.
	 * - A directory does not record the last change of its own attributes. */
	FEATURE_HIDDEN_CHANGES = FS_VERSION_1_2,
	/* In earlier protocol versions, the history confuses different names that had the same READDIR cookie, and
	 * treats them as one name. */
	FEATURE_COLLIDING_NAMES = FS_VERSION_1_2,
	/* In earlier protocol versions, stores and Raft snapshots keep no digests (checksums) of earlier states. */
	FEATURE_ANCESTRY = FS_VERSION_1_2,

	/* In earlier protocol versions, mounts grant no byte-range locks themselves, and an inode does not record when
	 * its bytes were last locked exclusively. */
	FEATURE_KEPT_RANGES = FS_VERSION_1_3,
	/* In earlier protocol versions, SCRUB also erases the data of stored replies that contain no value. */
	FEATURE_SCRUB_ONLY_VALUES = FS_VERSION_1_3,
	/* In earlier protocol versions, ETCD_CHANGE ignores etcd.bytes_max. */
	FEATURE_RESULT_LIMIT = FS_VERSION_1_3,
	/* In earlier protocol versions, a change through etcd's API has one budget for names and for all other work. So
	 * it can search far fewer than ETCD_SEARCHED_MAX names if they are directories, or have long paths. */
	FEATURE_SEARCH_ALLOWANCE = FS_VERSION_1_3,

	/* In earlier protocol versions, a session does not record the breaks of its locks. And a suspended session
	 * loses all its locks of a file if the file changes, or if another session takes one of them. */
	FEATURE_FENCES = FS_VERSION_2_0,
	/* In earlier protocol versions, an inode does not record when it was last truncated or overwritten. */
	FEATURE_TRUNCATED_AT = FS_VERSION_2_0,
	/* In earlier protocol versions, the access rules do not record when a grant was made. */
	FEATURE_GRANT_TIMES = FS_VERSION_2_0,
	/* In earlier protocol versions, a new cluster does not record when it was founded. */
	FEATURE_FOUNDED = FS_VERSION_2_0,
	/* In earlier protocol versions, a user's snapshot lacks the contents of large files. */
	FEATURE_WHOLE_SNAPSHOTS = FS_VERSION_2_0,
	/* In earlier protocol versions, a directory does not record that it was deployed. */
	FEATURE_DEPLOYED_AT = FS_VERSION_2_0,
	/* The steps of an IMPORT can have extended attributes. */
	FEATURE_IMPORT_XATTRS = FS_VERSION_2_0,
};

#endif
