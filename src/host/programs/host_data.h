/* The data directory and the cluster file of this host. */
#ifndef RFS_HOST_PROGRAMS_HOST_DATA_H
#define RFS_HOST_PROGRAMS_HOST_DATA_H

#include "../state/host.h"

/* Switch to the identity of the node's user for file access, until host_end_node_user(). Root must do this for every
 * change in the data directory, because that user could redirect root's writes with symbolic links. */
[[nodiscard]] int host_begin_node_user(const struct host *h, struct rfs_err *err);
void host_end_node_user(void);

/* Check that setting up a new host in the data directory would not overwrite existing files. */
[[nodiscard]] int host_check_data_dir(const struct host *h, struct rfs_err *err);
[[nodiscard]] int host_create_data_dir(struct host *h, struct rfs_err *err);
[[nodiscard]] int host_write_cluster_file(const struct host *h, struct rfs_err *err);
/* Rename the entry `name` of the data directory to NAME.left-TIME, if it exists. */
[[nodiscard]] int host_keep_aside(const struct host *h, const char *name, struct rfs_err *err);
/* Delete the cluster file and the node's data. The host's keys and host.json stay. */
[[nodiscard]] int host_delete_data(const struct host *h, struct rfs_err *err);
/* Delete all files of the host. If it leaves without the cluster's confirmation (HOST_ABANDONED), its data and keys are
 * renamed instead, and so are kept. */
[[nodiscard]] int host_delete_files(const struct host *h, struct rfs_err *err);

#endif
