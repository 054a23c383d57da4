/* Open files of this mount. */
#ifndef RFS_FUSE_HANDLE_H
#define RFS_FUSE_HANDLE_H

#include "mount_state.h"

#define FILE_MAGIC 0x66696c65u

struct file {
	uint32_t magic;
	struct inode *inode; /* the file's inode; NULL for directories and files in .raft/ */
	int flags;           /* of open(2) */
	pid_t pid;           /* the thread that opened it */
	uid_t uid;           /* the user who opened it */
	/* Opened with O_TRUNC, and the truncation is still pending; see truncation.h. */
	bool must_truncate;
	bool superseded;          /* another open file has truncated the inode since this open(2) */
	bool write_unanswered;    /* a write with the truncation got no answer from the cluster */
	bool capability_asked;    /* see file_answers_capability() */
	struct buf text;          /* contents of a file in .raft/ at open(2) */
	uint64_t end_offset;      /* offset at which the directory's listing ended; 0: unknown */
	struct file *prev, *next; /* in the list of open files */
};

struct file *file_new(struct mount *m, uint64_t ino, int flags, pid_t pid, bool must_truncate);
struct file *file_new_plain(struct mount *m); /* without an inode */
void file_free(struct file *f);               /* the caller must first remove `f` from its list */
void file_free_plain(struct mount *m, struct file *f);

struct file *file_of(const struct fuse_file_info *fi); /* NULL for NULL */

/* Fill the reply to open(2) or creat(2), which gives the open file `f` to the kernel. */
void file_fill_reply(const struct mount *m, struct file *f, struct fuse_file_info *fi);

/* Whether the file has lost its last name, and is not open on this mount. */
bool file_is_gone(struct mount *m, const struct fs_attr *attr);

/* Whether `op` changes the bytes or the size of its inode. */
bool file_op_changes_contents(const struct fs_op *op);

/* FS_F_KILL_SUID if a write by `uid` must clear the set-id bits: only root's writes keep them. */
uint32_t file_kill_suid(uid_t uid);

/* Whether process `pid` certainly has a descriptor of `f`, and not of a similar open file. */
bool file_is_held_by(const struct mount *m, const struct file *f, pid_t pid);

/* Whether to answer the kernel that inode `i` has no security.capability attribute. In an open(2)
 * with O_TRUNC, the kernel asks for it in order to remove it, but the truncation removes it anyway.
 * True once for each file that thread `tid` opened in this way. */
bool file_answers_capability(const struct inode *i, pid_t tid);

#endif
