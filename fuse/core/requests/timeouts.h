/* Gives requests their deadlines on a mount with -o timeout= or -o read=available. On other mounts they have none.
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

/* Call this for each new request. */
void timeouts_set_deadline(struct request *r);
/* Call this when `r` ends with `code`. If that is a timeout, it is remembered, so that the thread's next request can
 * wait less. */
void timeouts_note_end(const struct request *r, int code);
/* Call this when the lookup `r` has timed out, but the kernel gets another reply than ETIMEDOUT. `ino` is the last
 * known directory with which the mount replies, or 0 if the mount replies with another error. */
void timeouts_note_answer(const struct request *r, uint64_t ino);
/* Whether a lookup of thread `tid` has just timed out, and the mount has answered it from memory with the directory
 * `ino`. That directory may not exist any more. */
bool timeouts_has_answered(const struct mount *m, pid_t tid, uint64_t ino);

/* With -o read=available, the mount switches to stale reads after the time of -o patience=. That time excludes
 * *standstills*, in which this process did not run, for example because it was stopped. The timeout of a read must
 * exclude them too, or the read would fail before the mount switches. A waiting read is checked regularly
 * (progress.check_at_ms). If a check is late by at least this much, the delay is treated as a standstill. */
#define TIMEOUTS_STANDSTILL_MS 100u
/* If this process has just resumed after a standstill (see above), extend the deadline of the read `r` by its
 * length. */
void timeouts_skip_standstill(struct request *r);
/* Returns the time until the deadline of `r`, which is at least 1 ms. A standstill that has just ended does not count
 * as elapsed time. */
uint64_t timeouts_left_ms(const struct request *r, uint64_t now);

/* Whether the request `r`, which has not been sent yet, has missed its deadline. As for a request that was sent, the
 * deadline is extended while the cluster is slow but still making progress (client_opts.timeouts). */
bool timeouts_is_overdue(struct request *r);

#endif
