/* The steps of FS_OP_RESTORE, which restores files from the history (past.h), and the answers of
 * FS_OP_PAST_COMPARE. The steps are encoded like those of a transaction (txn.h), and also take effect together or
 * not at all. Unlike in a transaction, each step has its own condition, which is checked when that step runs. */
#ifndef RFS_MODEL_RESTORE_H
#define RFS_MODEL_RESTORE_H

#include "deploy.h"

/* The limits of one FS_OP_RESTORE, besides FS_TXN_STEPS_MAX. An operation that exceeds one fails with -E2BIG. */
#define RESTORE_BYTES_MAX (4u << 20) /* bytes of old contents and extended attributes */
/* The higher limits for steps that were uploaded beforehand (RESTORE_STAGED). They are enough to undo a
 * `raftctl deploy`, unless its files are large. The bytes are limited because each node reads the old contents into its
 * memory. */
#define RESTORE_STAGED_STEPS_MAX (3 * DEPLOY_CHANGES_MAX)
#define RESTORE_STAGED_BYTES_MAX (64u << 20)
/* The most steps in one operation that create a hard link, rename a directory, or rename a file with several hard
 * links. The three kinds count together. */
#define RESTORE_LINKS_MAX 63u

/* What a step does. The numbers are part of the protocol and of the log. They continue those of enum fs_txn_kind. */
enum restore_kind {
	/* Create the path `key` as a copy of the inode `old_ino` at the history point `point`. The copy has the old
	 * type, contents, mode, owner, times and extended attributes, but no owning session and no time to live. A
	 * directory is created empty.
	 *
	 * In etcd's API, the copy has the same key as the old file, including whether that key has a leading slash. The
	 * step fails with -EEXIST if that key is now stored elsewhere.
	 *
	 * A regular file replaces the existing regular file `ino`, as by a rename. */
	RESTORE_CREATE = 7,
	/* Like RESTORE_CREATE, but change the existing file in place, so that open descriptors, locks and hard links
	 * stay valid. A directory keeps its entries and its mtime. Fails with -EINVAL if the two files are too
	 * different for that (RESTORE_UNLIKE). */
	RESTORE_UPDATE = 8,
	/* Remove the file or the empty directory `key`. Its parent stays, even if it becomes empty. */
	RESTORE_REMOVE = 9,
	RESTORE_RENAME = 10, /* move `from` to `key` */
	/* Create `key` as a hard link to the file `from`, or to the inode `ino` if `from` is empty. */
	RESTORE_LINK = 11,
	RESTORE_MTIME = 12, /* set the mtime of the directory `key` */
	/* Run the steps in the unnamed file `ino`, which the client has uploaded with FS_OP_STAGE. The file may hold at
	 * most DEPLOY_PLAN_BYTES_MAX. RESTORE_STAGED must be the operation's only step. The
	 * numbers below 17 that this enum skips belong to enum file_step_kind. */
	RESTORE_STAGED = 17,
};

struct restore_step {
	enum restore_kind kind;
	struct fs_str key, from; /* paths; an empty `key` is the root directory */
	/* The step's precondition. An existing file must be the inode `ino` (0: any), and no other operation may have
	 * changed it since the log index `version`. A name that the step creates must not exist. If the precondition is
	 * false, the operation fails with RFS_EPRECONDITION. */
	uint64_t ino, version;
	uint64_t point, old_ino;
	union {
		int64_t mtime_ns;
		/* For RESTORE_CREATE and RESTORE_UPDATE. The contents of a large file do not fit into one operation.
		 * So the client first copies them into this staged file, which the step consumes. */
		uint64_t staged_ino;
	};
};

void restore_step_put(struct buf *b, const struct restore_step *step);
/* Read the next step. Its paths point into the reader's bytes. Returns false at the end or on an error (r->bad). */
bool restore_step_next(struct reader *r, struct restore_step *step);

/* The result of comparing a file with its old version in the history. The comparison ignores the link count, atime,
 * ctime, and the mtime of a directory. */
enum restore_likeness {
	RESTORE_SAME = 0,
	RESTORE_DIFFERS = 1,
	/* The current file is missing, or has another type, link target, device number or etcd key, so it cannot be
	 * restored in place. */
	RESTORE_UNLIKE = 2,
};

struct restore_verdict {
	enum restore_likeness likeness;
	/* The error with which restoring the old inode would fail, or 0. It is RFS_ENOTKEPT, RFS_EDESTROYED, -EACCES,
	 * or -ENOENT if the inode did not exist at that point in the history. -EFBIG: the step needs
	 * restore_step.staged_ino, and the nodes have not compared the contents. */
	int err;
	/* The bytes that a restore of this inode would use of the limit RESTORE_BYTES_MAX. */
	uint32_t bytes;
};

void restore_verdict_put(struct buf *b, const struct restore_verdict *v);
bool restore_verdict_next(struct reader *r, struct restore_verdict *v);

#endif
