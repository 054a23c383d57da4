/* Ends the requests that take long, after a signal or a timeout.
 *
 * A signal to the caller ends its request only if the signal asks the process to end, or if the request waits for a
 * lock. A file operation must not fail with EINTR because of a timer or a child, and a program that repeats a write
 * after EINTR would write twice. A SIGTERM or SIGHUP that the program handles ends only a read that is not patient
 * (outage.h).
 *
 * After such a signal, the reply has REQUEST_INTERRUPT_GRACE_MS to arrive. If it does not arrive, a change that was sent
 * ends with ETIMEDOUT, because its outcome is unknown, and everything else with EINTR. */
#ifndef RFS_FUSE_CHECKS_H
#define RFS_FUSE_CHECKS_H

#include "../state/mount_state.h"

/* Call this when MOUNT_TIMER_REQUESTS expires. */
void requests_check(struct mount *m);

#endif
