/* A stale lookup can lead to a file or directory that has long lost this name. And while a change of a directory waits,
 * the kernel keeps that directory locked. So a change that names a path does not wait itself:
 *   1. It gets ESTALE, after which the kernel repeats the system call once.
 *   2. The repetition waits at the first step of its path. The kernel holds no lock there, so the call keeps no other
 *      program waiting, and it walks its path after the outage.
 * Without default_permissions, a name in the top or working directory has no such step. Then the change waits. */
#ifndef RFS_FUSE_STALE_PATHS_H
#define RFS_FUSE_STALE_PATHS_H

#include "../state/mount_state.h"

/* Call this once for each request of the kernel. */
void stale_paths_note_start(struct request *r);
/* Whether the change `r`, which would now wait for a quorum, must get ESTALE instead. If so, this expects the
 * repetition. */
bool stale_paths_repeat_call(const struct request *r);
/* Let the read `r` wait for a quorum if it is the first step of a repetition. Call this before its route is chosen. */
void stale_paths_begin_wait(struct request *r);
/* If the time of such a step is over, make it an ordinary read again, and return true. The change then fails. */
bool stale_paths_end_wait(struct request *r);
/* Whether that has just happened to the thread's call, and the outage continues. The call has then walked a stale path,
 * so it must fail even if new calls may still wait. True only once. */
bool stale_paths_take_timeout(struct mount *m, pid_t tid);

#endif
