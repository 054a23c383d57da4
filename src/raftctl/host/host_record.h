/* The file host.json, which records how this host was set up. */
#ifndef RFS_RAFTCTL_HOST_HOST_RECORD_H
#define RFS_RAFTCTL_HOST_HOST_RECORD_H

#include "host.h"

/* Read the record in `dir`. Errors: -ENOENT, -EACCES (another user owns it), RFS_ECORRUPT. */
int host_load(struct host *h, const char *dir, struct rfs_err *err);
int host_load_file(struct host *h, const char *path, struct rfs_err *err); /* a copy of it */
int host_save(const struct host *h, struct rfs_err *err);

#endif
