/* A stale lookup can lead to a file or directory that has long lost this name. So a change that names a path must walk
 * it after the outage. There are two ways:
 *   - The system call waits at an early step of its path. The kernel holds no lock there, so the call keeps no other
 *     program waiting, and a signal can end it. This needs /proc.
 *   - Otherwise the change itself waits. It then gets ESTALE, after which the kernel repeats the call once. */
#ifndef RFS_FUSE_STALE_PATHS_H
#define RFS_FUSE_STALE_PATHS_H

#include "request.h"

/* Call this before the route of `r` is chosen. */
void stale_paths_note_request(struct request *r);
/* Call this when the change `r` could be sent. */
bool stale_paths_must_walk_again(struct request *r);
/* If `r` waits at an early step and its time is over, make it an ordinary read again, and return true. The path may
 * lead out of the mount, so only the change itself may fail. */
bool stale_paths_end_wait(struct request *r);

#endif
