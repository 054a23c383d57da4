/* Checks that the mount answers, with a stat(2) of the mountpoint. That needs no quorum. The probe also looks up
 * .raft/status, so that the kernel caches that name (status_name.h).
 *
 * A child process calls stat(2), not a thread. After raftfs has read the kernel's request, only the
 * reply or closing /dev/fuse ends the call, and not even SIGKILL does. If raftfs were killed then,
 * a thread in this call would keep the process and /dev/fuse open forever. */
#ifndef RFS_FUSE_PROBE_H
#define RFS_FUSE_PROBE_H

#include <uv.h>
#include "../src/base/err.h"

struct probe;

/* Start to check whether a mount answers. `done` is called once, later, with 0 or -errno; the probe
 * is then freed. Borrows `mountpoint` during the call. NULL: cannot start the child process. */
struct probe *probe_start(uv_loop_t *loop, const char *mountpoint,
                          void (*done)(void *ctx, int result), void *ctx, struct rfs_err *err);

/* Make the kernel fetch the attributes of a file in the mount. This blocks, so do not call it in the event loop's
 * thread. */
void probe_stat(const char *path);

/* Stop checking the mount, and free the probe. `done` will not be called. */
void probe_end(struct probe *p);

#endif
