/* The file `founders` of a data directory: the ids of the cluster's first members. */
#ifndef RFS_CONFIG_FOUNDER_IDS_H
#define RFS_CONFIG_FOUNDER_IDS_H

#include "../config/config.h"

struct founder_ids {
	raft_id ids[CONFIG_NODES_MAX];
	size_t n;
};

/* Errors: RFS_ECORRUPT, -errno. */
int founder_ids_read(const char *path, struct founder_ids *out, struct rfs_err *err);

#endif
