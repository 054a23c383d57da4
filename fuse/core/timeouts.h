/* Decides how long a request may wait if the previous request of its thread has just timed out.
 *
 * A system call waits for -o timeout= once. The kernel continues a system call in three cases, and
 * then its next request has only a moment:
 *   - Before a write or a truncation it asks for security.capability, and ignores an error.
 *   - If the lookup of a cached name fails, older kernels drop the name and look it up again.
 *   - The mount has answered a failed lookup with the last known directory; see ops_meta.c. The
 *     next lookup may belong to another path, because rename(2) and link(2) have two.
 *
 * Any other request belongs to a new system call, which must succeed if a majority is back. But
 * libraries repeat calls by themselves: the C library writes after a failed fstat(2), and Python
 * writes again before it closes. So every second call in a row on a file has half the time. */
#ifndef RFS_FUSE_TIMEOUTS_H
#define RFS_FUSE_TIMEOUTS_H

#include "mount_state.h"

/* Called for a new request that has a deadline. */
void timeouts_shorten_deadline(struct request *r);
/* Called when request `r` ends with `code`. */
void timeouts_note_end(const struct request *r, int code);
/* After the lookup `r` has timed out: the kernel continues with the directory `ino`; 0: the system
 * call fails. */
void timeouts_note_answer(const struct request *r, uint64_t ino);
/* Whether that has just happened for thread `tid`, so that the directory may not exist any more. */
bool timeouts_has_answered(const struct mount *m, pid_t tid, uint64_t ino);

#endif
