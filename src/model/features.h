/* Which protocol version has which feature. The value of a feature is the first version that has it, so code checks
 * `version >= FEATURE_X`, and the store calls store_has(). To understand how an up-to-date cluster behaves, assume that
 * all these checks are true. */
#ifndef RFS_MODEL_FEATURES_H
#define RFS_MODEL_FEATURES_H

#include "op.h"

/* Features that a node or a cluster supports. */
enum cluster_feature {
	FEATURE_HISTORY = FS_VERSION_0_2,
	FEATURE_RIGHTS = FS_VERSION_0_2,
	FEATURE_MODES = FS_VERSION_0_2,   /* PUT and TXN carry permissions and owners */
	FEATURE_ANY_KEY = FS_VERSION_0_2, /* etcd's keys need not be paths */
	FEATURE_ROSTER =
	        FS_VERSION_0_2, /* the list of hosts is in the log, with groups and services */
	FEATURE_MOVES = FS_VERSION_0_2, /* nodes exchange their addresses */
	FEATURE_MOUNT_REPORTS =
	        FS_VERSION_0_2, /* mounts report their state, and their open files */
	FEATURE_READER_LEASES = FS_VERSION_0_2,
	FEATURE_TENTATIVE_ENTRIES = FS_VERSION_0_2,
	FEATURE_LOCAL_CACHE = FS_VERSION_0_2, /* replies list the changed objects, for read=local */
	/* Reads can force a cache grant; mmap writes back only the changed bytes. */
	FEATURE_SHARED_PAGES = FS_VERSION_0_2,

	FEATURE_DEPLOY = FS_VERSION_0_3,
	FEATURE_EXACT_TIMES = FS_VERSION_0_3,
	FEATURE_BACKUP_POLICY = FS_VERSION_0_3,
	FEATURE_FLEET_TOKENS = FS_VERSION_0_3,
	FEATURE_COMPARISON =
	        FS_VERSION_0_3, /* all nodes regularly compare their data and their health */

	FEATURE_WITNESS = FS_VERSION_0_4,
	FEATURE_LOCK_MAP = FS_VERSION_0_4,

	FEATURE_STANDBYS = FS_VERSION_1_1,

	/* Stores and Raft snapshots keep the digests (checksums) of earlier states, and log records include a commit
	 * index. */
	FEATURE_ANCESTRY = FS_VERSION_1_2,

	/* A silent session is suspended, and its client can resume it (docs/internals/mount-design.md). */
	FEATURE_SUSPENSION = FS_VERSION_1_3,
	FEATURE_NAMED_CHANGES = FS_VERSION_1_3, /* FS_F_NAMED */
	/* FS_F_HELD. It is safe because each leader confirms its term before it expires a session. */
	FEATURE_EARLY_RENEWALS = FS_VERSION_1_3,
	FEATURE_TREE_PREFETCH =
	        FS_VERSION_1_3, /* replies bring listings, and batches cover several directories */
};

/* Features that change the effect of a log entry. Old logs, and clusters whose upgrade is not finished, must keep the
 * earlier behaviour, which each comment describes. The larger pieces of code for that behaviour are in
 * src/store/older/. */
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
};

#endif
