/* open(O_TRUNC) does not truncate at once. The truncation is *pending*, and the first change through the open file
 * carries it. So `echo x > file` is one entry of the log, which happens completely or not at all. Meanwhile this host
 * shows the size 0, and truncation_order.h holds back what must not come first.
 *
 *   a change through this file succeeds                     any state -> NONE
 *   the truncation is applied alone, or with another one    PENDING   -> NONE
 *   another file's overwrite is applied                     PENDING   -> OVERTAKEN
 *   a change through this file, or the truncation, fails    PENDING   -> FAILED
 *
 * After an error such as ENOSPC the old contents stay, unless a later change through that file succeeds.
 *
 * The nodes decide what is left to empty (store/ops/files/emptying.h). An *overwrite* is a first change that begins at
 * offset 0. Of two overlapping ones, the later replaces the whole file.
 *
 * These functions only decide. request.c sends the requests. */
#ifndef RFS_FUSE_TRUNCATION_H
#define RFS_FUSE_TRUNCATION_H

#include "../open_files/handle.h"

/* `f` was opened with O_TRUNC while its inode had the attributes `attr`. */
void truncation_begin(struct mount *m, struct file *f, const struct fs_attr *attr);
/* The same if open(2) has just created the file, so that nothing is left to truncate. */
void truncation_begin_created(struct file *f, const struct fs_attr *attr);

/* Whether the change of contents `r` can take all pending truncations of its inode along. */
bool truncation_can_carry(const struct request *r);
/* `r` is about to send `op`. Add what the O_TRUNC of its file requires. */
void truncation_add_to_op(struct request *r, struct fs_op *op);
/* `r` applies the pending truncations of its inode. */
void truncation_note_sending(struct request *r);
/* The operation that sends the truncation of `f` alone. */
struct fs_op truncation_op(const struct mount *m, const struct file *f);

/* Called for each request with an inode, before the reply. */
void truncation_note_end(const struct request *r, const struct fs_result *res);
/* A change through `f` has failed. */
void truncation_fail(struct mount *m, struct file *f);

/* Whether the inode has a pending truncation. `i` may be NULL. */
bool truncation_is_pending(const struct inode *i);
/* Whether thread `tid` has begun one of them. */
bool truncation_is_pending_for(const struct inode *i, pid_t tid);
/* Whether `attr` shows that another host has written since the open(2) of a pending truncation. Only the nodes then know
 * which size the truncation leaves. `i` may be NULL. */
bool truncation_hides_size(const struct inode *i, const struct fs_attr *attr);
/* During a pending truncation, give `attr` the size and mtime that the file has after the truncation alone. Editors compare the mtime before
 * close(2) with the one after it. */
void truncation_show(struct mount *m, struct fs_attr *attr);

/* Whether to answer the kernel that inode `i` has no security.capability attribute. In an open(2)
 * with O_TRUNC, the kernel asks for it in order to remove it, but the truncation removes it anyway.
 * True once for each file that thread `tid` opened in this way. */
bool truncation_answers_capability(const struct inode *i, pid_t tid);

#endif
