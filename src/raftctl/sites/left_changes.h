/* Saves and names the changes that only a node of the old site has. They are kept in a backup beside the
 * node's data, and are set aside together with it. */
#ifndef RFS_RAFTCTL_SITES_LEFT_CHANGES_H
#define RFS_RAFTCTL_SITES_LEFT_CHANGES_H

#include "../host/state/host.h"

/* Unless the node knows where its log parts from that of the new site, restart it, and wait until it has learned that.
 * Returns false if it does not. */
bool left_changes_count(const struct host *h);
/* Make the backup, if the stopped node has such changes. */
int left_changes_save(const struct host *h, struct rfs_err *err);
/* If the data that was set aside last has such a backup, list the files, and print the command that carries them over. */
void left_changes_print(const struct host *h);

#endif
