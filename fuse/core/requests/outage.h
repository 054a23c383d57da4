/* Decides which calls wait through an outage, and for how long (docs/internals/mount-design.md).
 *
 * A *patient* request waits until the outage has lasted for mount_options.outage_ms. That time belongs to the outage, so
 * a program that makes many calls waits only once. Afterwards the request fails like any other. These are patient:
 *   - changes and exclusive locks, but no UNLOCK, because the mount can repeat that without the program;
 *   - requests with request_args.awaits_quorum;
 *   - reads that a program makes under a lock, or that the kernel makes within a system call that changes something. */
#ifndef RFS_FUSE_OUTAGE_H
#define RFS_FUSE_OUTAGE_H

#include "../state/mount_state.h"

/* How much longer a patient request of thread `tid` may wait, if it began now; 0: not at all. */
uint64_t outage_time_left_ms(const struct mount *m, pid_t tid);
/* How much longer `r` may wait; 0: it is not patient, or its time is over. */
uint64_t outage_request_left_ms(struct request *r);
bool outage_is_patient(const struct request *r);
/* Whether the nodes refuse this host for good. That is no outage, so nothing waits. */
bool outage_is_refusal(const struct mount *m);
/* Whether the read `r` is made under a lock, or within a system call that changes something. This may read /proc. */
bool outage_read_serves_change(const struct request *r);

/* Whether `r` has taken so long that it must have waited for an outage. */
bool outage_has_delayed(const struct request *r);
/* Call this when `r` ends with `code`. */
void outage_note_end(const struct request *r, int code);

/* Append the lines about waiting programs to .raft/status. Only root and the user of raftfs get the names. */
void outage_put_status(const struct mount *m, uid_t reader, struct buf *b);

#endif
