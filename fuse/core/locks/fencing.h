/* A lost lock *fences* its holder: until it releases that lock, it can change nothing in the mount, and cannot read the
 * locked file. Such calls fail with ESTALE.
 *
 * The mount decides which programs are fenced. The nodes refuse each change that a mount has sent before it
 * knew of a loss (model/fence.h). So the mount asks /proc only while it has a lost lock.
 *
 * An fcntl(2) lock is held by the process that took it. A flock(2) lock is held by each process that has its open file.
 * The descendants of a holder count too, except those of PID 1. If /proc hides a holder, every hidden caller counts.
 *
 * These functions send no requests. */
#ifndef RFS_FUSE_FENCING_H
#define RFS_FUSE_FENCING_H

#include "held_lock.h"

/* Whether thread `tid` is fenced. */
bool fencing_stops_thread(const struct mount *m, pid_t tid);
/* Whether the change `r` must fail. The kernel names no process for a write-back or a delayed truncation, so these are
 * judged by the process that opened the file. */
bool fencing_stops_change(const struct request *r);
/* Whether the caller of `r` has lost a lock of r->inode. */
bool fencing_stops_read(const struct request *r);

/* Whether thread `tid` holds `l`, or descends from a holder. */
bool fencing_covers_thread(const struct mount *m, const struct held_lock *l, pid_t tid);
/* Whether a holder of `l` has opened `f`, or has inherited it or a mapping of it. */
bool fencing_covers_file(const struct mount *m, const struct held_lock *l, const struct file *f);

/* Remember the locks whose holders have `f`. Its truncation and its changed pages then stay fenced if the program exits,
 * or loses its parent, before they are applied. */
void fencing_mark_file(const struct mount *m, const struct file *f);
/* The same only for `l`, and for each file through which `i` may be mapped for writing. */
void fencing_mark_mapped_files(const struct mount *m, struct held_lock *l, const struct inode *i);

/* Append the fence for a change that is sent now. */
void fencing_put_fence(const struct mount *m, struct buf *fence);

#endif
