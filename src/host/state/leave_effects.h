/* Tells the user what will stop working when this host leaves its cluster. */
#ifndef RFS_HOST_STATE_LEAVE_EFFECTS_H
#define RFS_HOST_STATE_LEAVE_EFFECTS_H

#include "host.h"

/* Print what `raftctl leave` would break, as far as this host can find that out. This function changes nothing.
 * Returns whether others are affected: the cluster loses a voter or a standby, or a program loses the mount or its
 * connection to the etcd API. */
bool leave_print_effects(const struct host *h);
/* Like leave_print_effects(), for `leave --clone`, which only changes this machine. Does not contact the cluster. */
bool leave_print_local_effects(const struct host *h);

#endif
