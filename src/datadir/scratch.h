/* A private temporary directory that also disappears if this process is killed: a child process
 * waits for the end of its parent, and then removes the directory. */
#ifndef RFS_DATADIR_SCRATCH_H
#define RFS_DATADIR_SCRATCH_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>
#include "../base/err.h"

struct scratch {
	char path[PATH_MAX]; /* "": there is no directory */
	pid_t remover;
	int alive; /* the remover waits until this socket is closed */
};

/* Create the directory in $TMPDIR. Without this variable, create it in /tmp, or in memory (/dev/shm)
 * if it `is_secret`. */
int scratch_create(struct scratch *s, bool is_secret, struct rfs_err *err);
void scratch_remove(struct scratch *s); /* `s` may be all zero */

#endif
