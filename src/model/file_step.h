/* The steps of FS_OP_IMPORT, FS_OP_STAGE and FS_OP_DEPLOY. Each step describes one file. The steps are encoded
 * like those of a transaction (txn.h). */
#ifndef RFS_MODEL_FILE_STEP_H
#define RFS_MODEL_FILE_STEP_H

#include "txn.h"

/* What a step does. The numbers are part of the protocol and of the log. They continue those of enum restore_kind. */
enum file_step_kind {
	FILE_STEP_PUT = 13,
	FILE_STEP_APPEND = 14, /* in FS_OP_STAGE: append `data` to the unnamed file `ino` */
	FILE_STEP_RIGHTS = 15, /* in FS_OP_DEPLOY: set the permissions, the user and the group */
	FILE_STEP_REMOVE = 16, /* in FS_OP_DEPLOY: remove a file or a directory */
	/* In FS_OP_IMPORT, and only on the wire: a FILE_STEP_PUT with `xattrs`. It needs FS_VERSION_2_0. */
	FILE_STEP_PUT_WITH_XATTRS = 18,
};

struct file_step {
	enum file_step_kind kind;
	struct fs_str key; /* the file's path; in FS_OP_DEPLOY only the last component */
	uint64_t depth;    /* in FS_OP_DEPLOY: the number of directories in the file's path */
	uint32_t mode;     /* permissions and type: regular file, directory or symbolic link */
	uint32_t uid, gid;
	union {
		int64_t atime_ns; /* only in FS_OP_IMPORT */
		/* In FS_OP_DEPLOY: how etcd's API shows a new file. With ETCD_SLASH the file
		 * "a" is the key "/a", and with ETCD_BARE the key "a". */
		uint64_t spelling;
	};
	int64_t mtime_ns;     /* only in FS_OP_IMPORT */
	uint64_t ino;         /* an unnamed file that FS_OP_STAGE has created */
	struct fs_str data;   /* the contents, or the target of a link */
	struct fs_str xattrs; /* only in FS_OP_IMPORT: see file_step_put_xattr() */
};

/* Append an extended attribute to a list for file_step.xattrs, and read the next one. */
void file_step_put_xattr(struct buf *b, struct fs_str name, struct fs_str value);
bool file_step_next_xattr(struct reader *r, struct fs_str *name, struct fs_str *value);

void file_step_put(struct buf *b, const struct file_step *step);
/* Whether `step` still fits into an FS_OP_IMPORT or FS_OP_STAGE that already has the `n` steps in `b`. */
bool file_step_fits(const struct buf *b, size_t n, const struct file_step *step);
/* Read the next step. Its strings point into the reader's bytes. Returns false at the end, or at an invalid step
 * (r->bad). */
bool file_step_next(struct reader *r, struct file_step *step);

#endif
