/* A private temporary directory that is removed even if this process is killed: a child process waits for its parent to
 * exit, and then removes the directory. */
#ifndef RFS_DATADIR_SCRATCH_H
#define RFS_DATADIR_SCRATCH_H

#include <limits.h>
#include <sys/types.h>
#include "../base/err.h"

struct scratch {
	char path[PATH_MAX]; /* "": there is no directory */
	pid_t remover;
	/* A socket to the child process `remover`, which removes the directory when this socket is closed. */
	int alive;
};

/* Create the directory in $TMPDIR. If that variable is not set, create it in /tmp, or with `is_secret` in memory
 * (/dev/shm). */
[[nodiscard]] int scratch_create(struct scratch *s, bool is_secret, struct rfs_err *err);
/* Remove the directory, and wait until it is gone. Does nothing if `s` is all zero. */
void scratch_remove(struct scratch *s);

#endif
