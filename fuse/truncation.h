/* Pending truncations. open(O_TRUNC) does not truncate at once: the mount sends the truncation
 * together with the first write. So `echo x > file` is one entry of the log, and no reader sees the
 * file empty.
 *
 * An open file keeps its truncation pending until one of these sends it:
 *   - its first write, together with the data;
 *   - another operation through the same open file that depends on it: read, ftruncate, fsync;
 *   - a change of the inode through another open file of this mount;
 *   - a read of the inode by a process that holds the open file;
 *   - close(2).
 * An inode has one truncation under way at a time, and requests that depend on it wait for its
 * reply. If it fails, it stays pending. But if the first write fails for lack of a quorum, close(2)
 * does not send the truncation: a failed `echo x > file` must not leave the file empty.
 *
 * Suppose that a file is opened twice with O_TRUNC, and that the first of the two truncates it and
 * writes. The truncation of the second is then superseded: it would remove contents that are newer
 * than its open(2). Only its first write still sends it, so that after two `echo x > file` the file
 * contains one complete result. Any other operation drops a superseded truncation.
 *
 * For `echo x > file`, a shell opens the file, duplicates the descriptor, and closes the first one
 * before the command writes. The kernel reports each close(2), but not which one is the last. So
 * close(2) leaves the truncation pending while /proc/PID/fdinfo shows that the process still has a
 * descriptor of the file. If the mount cannot find out, close(2) sends the truncation.
 *
 * These functions only decide. request.c sends the requests. */
#ifndef RFS_FUSE_TRUNCATION_H
#define RFS_FUSE_TRUNCATION_H

#include "mount_state.h"

/* Whether `r` must wait for a truncation before `op` is sent. Then *send_first is the open file
 * whose truncation has to be sent now, or NULL if one is under way. If `r` need not wait, `op` may
 * now contain FS_F_TRUNC. */
bool truncation_must_wait(struct request *r, struct fs_op *op, struct file **send_first);

/* Record that inode `i` was truncated through the open file `f`; NULL: this file is closed. */
void truncation_applied(struct inode *i, struct file *f);

/* Whether process `pid` opened the inode with O_TRUNC and has not written yet. Only that process
 * must see size 0. (The kernel does not say which descriptor an fstat(2) used.) */
bool truncation_is_pending_for(const struct inode *i, pid_t pid);

#endif
