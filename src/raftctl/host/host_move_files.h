/* The files in which `raftctl move` stores new addresses. */
#ifndef RFS_RAFTCTL_HOST_HOST_MOVE_FILES_H
#define RFS_RAFTCTL_HOST_HOST_MOVE_FILES_H

#include "host.h"

/* Replace the addresses of the node in the cluster file, which are `old`. All other text stays. */
int host_rewrite_node(const struct host *h, const struct config_node *old,
                      const struct config_node *node, struct rfs_err *err);
/* Replace HOST_CONTACTS_FILE. If `n` is 0, delete it. */
int host_write_contacts(const struct host *h, const struct config_node *contacts, size_t n,
                        struct rfs_err *err);

#endif
