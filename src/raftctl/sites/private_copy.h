/* The cluster of a drill: `raftctl init --restore --foreground`, run in a temporary directory. It ends with this process,
 * even if that is killed, and then the directory is removed. */
#ifndef RFS_RAFTCTL_SITES_PRIVATE_COPY_H
#define RFS_RAFTCTL_SITES_PRIVATE_COPY_H

#include "../../datadir/scratch.h"
#include "../core/ctl.h"

#define PRIVATE_PATH_MAX (PATH_MAX + 32)

struct private_copy {
	struct scratch dir;
	char backup[PRIVATE_PATH_MAX]; /* the caller writes this file before private_copy_start() */
	char cluster_file[PRIVATE_PATH_MAX], mount[PRIVATE_PATH_MAX];
	bool has_own_mount_point; /* it did not exist before */
	pid_t init;               /* 0: it does not run */
};

/* Create the directory, if its disk has room for a store of `bytes`, besides `reserve_bytes`. `mount` may be NULL. */
int private_copy_prepare(struct private_copy *c, const char *mount, uint64_t bytes,
                         uint64_t reserve_bytes, struct rfs_err *err);
/* Start the cluster, wait until it is mounted, and check that it takes a write. */
int private_copy_start(struct private_copy *c, struct ctl *ctl, struct rfs_err *err);
bool private_copy_runs(struct private_copy *c);
/* Stop the cluster, and remove all its files. Call this also after an error. */
void private_copy_end(struct private_copy *c);

#endif
