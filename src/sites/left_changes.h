/* Preserves the changes that only this host's node has, before `raftctl rejoin` replaces the node's data. The node
 * itself counts these changes and saves them in a backup (src/replica/splits/fencing.h). */
#ifndef RFS_SITES_LEFT_CHANGES_H
#define RFS_SITES_LEFT_CHANGES_H

#include "../host/state/host.h"

/* Ask this host's node to stop serving and to accept the takeover by the new site. Then wait until this host's node has
 * saved its unmerged changes, and the new site has recorded them. `contact` is the address of a node at the new
 * site. */
int left_changes_secure(const struct host *h, const char *contact, struct rfs_err *err);
/* Check whether the node's old data, which the latest `raftctl rejoin` moved aside, has changes that the cluster is
 * missing. If so, list the affected files, and print the command that merges the changes. */
void left_changes_print(const struct host *h);

#endif
