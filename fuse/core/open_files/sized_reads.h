/* Some programs, such as Node.js, ask for the size of an open file, read exactly that many bytes, and stop. If the file
 * has grown meanwhile, they would get a new value that is cut off. So the mount keeps the contents that belong to each size
 * that it reports, and such a *sized read* gets these (reading.h).
 *
 * That concerns small files while they are open read-only, and were not read yet. */
#ifndef RFS_FUSE_SIZED_READS_H
#define RFS_FUSE_SIZED_READS_H

#include "handle.h"

#define SIZED_READ_BYTES_MAX 65536u

/* Whether a GETATTR of `i` should fetch the contents too, and pass them to sized_reads_note(). `i` may be NULL. */
bool sized_reads_are_expected(const struct mount *m, const struct inode *i);
/* Whether a reader has just opened `i`, so that the kernel must not cache new attributes and hide its fstat(2). */
bool sized_reads_await_fstat(const struct mount *m, const struct inode *i);
/* The kernel is about to get the size in `res`, which is the result of a READ at offset 0. */
void sized_reads_note(struct mount *m, struct inode *i, const struct fs_result *res);
/* `f` is being opened, and the kernel may answer its fstat(2) from `attr` without asking. Returns false if it must not,
 * because the mount's cache lacks the contents. */
bool sized_reads_note_open(struct mount *m, const struct file *f, const struct fs_attr *attr);

/* Returns the version with `size` bytes, if the kernel has got that size recently while `f` was open; or NULL. */
const struct sized_version *sized_reads_find(const struct mount *m, const struct file *f,
                                             uint64_t size);
/* Call this when the inode has no open file any more. */
void sized_reads_end(struct mount *m, struct inode *i);

#endif
