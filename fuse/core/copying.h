/* A program that copies a file of up to 1 MiB with copy_file_range(2) gets one version, in one change.
 *
 * cp(1) asks for all bytes, until a call returns 0. But the kernel cuts each call at the size that it saw
 * last, and accepts no larger result. So the nodes copy all that the program has asked for in the first
 * call, and the mount answers the following calls from that result: first the rest, and then the end.
 *
 * These functions only decide. ops_range.c sends the requests. */
#ifndef RFS_FUSE_COPYING_H
#define RFS_FUSE_COPYING_H

#include "handle.h"

/* Whether the first call has done the work of this one, which is `op`. Then *n is its result. */
bool copying_answers(const struct mount *m, struct file *source, const struct file *target,
                     const struct fs_op *op, uint64_t *n);
/* Otherwise: the number of bytes to request for the call of thread `tid`. */
uint64_t copying_choose_size(const struct mount *m, const struct file *source,
                             const struct fs_op *op, pid_t tid);
/* The nodes have copied `copied` bytes for `r`. r->args.size is the kernel's size of the call. Returns the
 * result of the call. */
uint64_t copying_take_result(const struct request *r, struct file *source, uint64_t copied);
/* Whether the source may go on where the kernel would end the copy, so that the kernel must learn its size
 * before the reply. */
bool copying_needs_size(const struct request *r, const struct file *source, uint64_t copied);

#endif
