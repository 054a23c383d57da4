/* open(O_TRUNC) does not truncate at once. The truncation travels with the first change through the
 * open file. So `echo x > file` is one entry of the log, which happens completely or not at all.
 *
 *                                     PENDING          OVERTAKEN        FAILED
 *   a change through this file        carries it       carries it       carries it
 *   read, fsync, unlock, last close   send it first    -> NONE          -
 *   a change through another file     sends it first   -> NONE          -
 *   another open file truncates later -> OVERTAKEN     -                -
 *   the truncation is applied         -> NONE          -> NONE          -> NONE
 *   a request that needed it fails    -> FAILED        -> FAILED        -
 *
 * So after a program has got an error, closing the file never removes the old contents. Of two
 * concurrent `echo x > file`, the later write replaces the whole file.
 *
 * A truncation that is sent alone has FS_F_DEFERRED: it spares
 * whatever any host has done to the file since open(2). An inode has one truncation under way at a
 * time, and requests that depend on it wait for the reply. So does the release of the lock under
 * which the file was opened, even through another descriptor. A change of a fenced program does
 * not empty the file in this way: the truncation then stays pending.
 *
 * The kernel reports each close(2), but not which one is the last. So the mount searches /proc for
 * another descriptor. If that fails, it assumes that only the first close(2) is not the last, as in
 * a shell. If it was the last after all, the truncation follows a moment after close(2).
 *
 * These functions only decide. request.c sends the requests. */
#ifndef RFS_FUSE_TRUNCATION_H
#define RFS_FUSE_TRUNCATION_H

#include "../open_files/handle.h"

/* `f` was opened with O_TRUNC while its inode had the attributes `attr`. */
void truncation_begin(const struct mount *m, struct file *f, const struct fs_attr *attr);

/* Whether `r` must wait for a truncation before `op` is sent. Then *send_first is the open file
 * whose truncation has to be sent now, or NULL if one is under way. If `r` need not wait, `op` may
 * now contain FS_F_TRUNC. */
bool truncation_must_wait(struct request *r, struct fs_op *op, struct file **send_first);

/* The operation that sends the truncation of `f` alone. */
struct fs_op truncation_op(const struct file *f);

/* Called for each request with an inode, before the reply. */
void truncation_note_end(const struct request *r, const struct fs_result *res);

/* A request that needed the truncation of `f` has failed.
 *
 * That happens, for example, if access is revoked between open(2) and the first write. close(2) then fails with EACCES,
 * and the file keeps its old contents. */
void truncation_fail(struct file *f);

/* Thread `tid` closes a descriptor of `f`. Returns whether the truncation must be sent now. */
bool truncation_note_close(const struct mount *m, struct file *f, pid_t tid);

/* Whether thread `tid` opened the inode with O_TRUNC and has not written yet. Only that thread must
 * see size 0. (The kernel does not say which descriptor an fstat(2) used.) */
bool truncation_is_pending_for(const struct inode *i, pid_t tid);
/* For such a thread: give `attr` the size and mtime that the file has after a close(2) without a write.
 * Editors compare the mtime before close(2) with the one after it. */
void truncation_show(const struct mount *m, const struct inode *i, pid_t tid, struct fs_attr *attr);
/* After close(2) has sent the truncation: the operation that sets the time that was shown, once. False:
 * none is needed. */
bool truncation_take_time_op(struct file *f, struct fs_op *op);

/* Whether to answer the kernel that inode `i` has no security.capability attribute. In an open(2)
 * with O_TRUNC, the kernel asks for it in order to remove it, but the truncation removes it anyway.
 * True once for each file that thread `tid` opened in this way. */
bool truncation_answers_capability(const struct inode *i, pid_t tid);

#endif
