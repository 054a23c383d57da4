/* Runs the temporary cluster that `raftctl drill` tests. A child process, `raftctl init --restore --foreground`,
 * restores it from a backup into a temporary directory. When `raftctl drill` exits or is killed, the cluster stops, and
 * the directory is removed. */
#ifndef RFS_SITES_PRIVATE_COPY_H
#define RFS_SITES_PRIVATE_COPY_H

#include "../cluster/cluster.h"
#include "../datadir/scratch.h"

#define PRIVATE_PATH_MAX (PATH_MAX + 32)

struct private_copy {
	struct scratch dir;
	/* The path of the backup to restore. The caller writes that file before it calls private_copy_start(). */
	char backup[PRIVATE_PATH_MAX];
	char cluster_file[PRIVATE_PATH_MAX], mount[PRIVATE_PATH_MAX];
	char log[PRIVATE_PATH_MAX];
	bool has_failed; /* the cluster did not start, and the caller should show `log` before the error */
	/* The directory `mount` did not exist before the drill, so private_copy_end() removes it. */
	bool has_own_mount_point;
	pid_t init; /* the pid of `raftctl init`; 0 if it is not running */
};

/* Create the temporary directory c->dir, and check that its disk has enough free space. `bytes` is the size of the
 * standby's data, and `reserve_bytes` is the space that a node keeps free. `mount` is the mount point for the temporary
 * cluster, or NULL to use a directory inside c->dir. */
[[nodiscard]] int private_copy_prepare(struct private_copy *c, const char *mount, uint64_t bytes,
                                       uint64_t reserve_bytes, struct rfs_err *err);
/* Start the cluster, wait until it is mounted, and check that it accepts a write. `idle` only waits. */
[[nodiscard]] int private_copy_start(struct private_copy *c, struct cluster *idle,
                                     struct rfs_err *err);
bool private_copy_runs(struct private_copy *c);
/* Stop the temporary cluster, and remove all its files. Call this even if private_copy_prepare() or
 * private_copy_start() failed. */
void private_copy_end(struct private_copy *c);

#endif
