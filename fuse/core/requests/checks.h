/* Ends the requests that take long: after a signal, after a timeout, or as outage.h decides.
 *
 * A signal to the caller ends its request only if the signal asks the process to end (CALLER_STOPS), or if the request
 * waits for a lock. A file operation must not fail because of a signal that the program handles: a failed stat(2) looks
 * like a missing file, and a program that repeats a write would write twice.
 *
 * After such a signal, the reply has 0.1 s to arrive. If it does not arrive, a change that was sent ends with ETIMEDOUT,
 * because its outcome is unknown, and everything else with EINTR.
 *
 * A program may make further calls before it acts on Ctrl-C, as bash does in `cd`, and Python for its traceback. So the
 * thread's waits also end during the next 0.1 s. They end like a timeout, because libuv repeats a call after EINTR. */
#ifndef RFS_FUSE_CHECKS_H
#define RFS_FUSE_CHECKS_H

#include "../state/mount_state.h"

/* Call this when MOUNT_TIMER_REQUESTS expires. */
void requests_check(struct mount *m);

#endif
