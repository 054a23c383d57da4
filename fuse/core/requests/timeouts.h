/* Decides how long a request may wait if the previous request of its thread has just timed out.
 *
 * A system call should wait for the time of -o timeout= only once. But in three cases, the kernel continues the call
 * after a request has timed out. The call's next request may then wait only for a moment:
 *   - Before a write or a truncation, the kernel asks for security.capability, and ignores an error.
 *   - If the lookup of a cached name fails, older kernels drop the name and look it up again.
 *   - The mount has hidden the timeout of a lookup by replying with the last known directory (ops_meta.c). The next
 *     lookup may belong to another path, because rename(2) and link(2) have two paths.
 *
 * Any other request belongs to a new system call, and needs enough time to succeed if the quorum is back. But a library
 * may make two system calls for one call of an application. The C library writes after a failed fstat(2), and Python
 * repeats a failed write before it closes. So if calls on one file keep timing out, every second call waits only half
 * as long. */
#ifndef RFS_FUSE_TIMEOUTS_H
#define RFS_FUSE_TIMEOUTS_H

#include "../state/mount_state.h"

/* Shorten the deadline of the new request `r` if the previous request of its thread has just timed out. */
void timeouts_shorten_deadline(struct request *r);
/* Call this when `r` ends with `code`. If that is a timeout, it is remembered, so that the thread's next request can
 * wait less. */
void timeouts_note_end(const struct request *r, int code);
/* Call this when the lookup `r` has timed out, but the kernel gets another reply than ETIMEDOUT. `ino` is the last
 * known directory with which the mount replies, or 0 if the mount replies with another error. */
void timeouts_note_answer(const struct request *r, uint64_t ino);
/* Whether a lookup of thread `tid` has just timed out, and the mount has answered it from memory with the directory
 * `ino`. That directory may not exist any more. */
bool timeouts_has_answered(const struct mount *m, pid_t tid, uint64_t ino);

/* The patience of read=available does not count the time in which the process stood still. So the timeout of a read
 * must not count it either, or the read would fail before the mount turns stale. Such a read is checked regularly
 * (request.check_at_ms), and a check that is this late reveals a standstill. */
#define TIMEOUTS_STANDSTILL_MS 100u
/* Move the deadline of such a read by the length of a standstill that has just ended. */
void timeouts_skip_standstill(struct request *r);
/* The time until the deadline, without that standstill; at least 1. */
uint64_t timeouts_left_ms(const struct request *r, uint64_t now);

/* Whether the deadline of a request has passed that is not sent yet. Like that of a sent one, the deadline moves while
 * the cluster is only slow. */
bool timeouts_is_overdue(struct request *r);

#endif
