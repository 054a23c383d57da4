/* Makes sure that the changes which only this host's node has are safe before `raftctl rejoin` replaces its data. The node
 * itself counts and saves them (src/replica/splits/fencing.h). */
#ifndef RFS_RAFTCTL_SITES_LEFT_CHANGES_H
#define RFS_RAFTCTL_SITES_LEFT_CHANGES_H

#include "../host/state/host.h"

/* Let the node give way to the side of `contact`, and wait until that side has recorded its changes. */
int left_changes_secure(const struct host *h, const char *contact, struct rfs_err *err);
/* If the data that was set aside last has such changes, list the files, and print the command that carries them over. */
void left_changes_print(const struct host *h);

#endif
