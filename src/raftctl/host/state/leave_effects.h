/* What stops working when this host leaves its cluster. */
#ifndef RFS_RAFTCTL_HOST_LEAVE_EFFECTS_H
#define RFS_RAFTCTL_HOST_LEAVE_EFFECTS_H

#include "host.h"

/* Print what leaving would break, as far as that can be found out. Changes nothing. Returns whether a
 * program would lose the mount or its connection, or the cluster would lose a voter. */
bool leave_print_effects(const struct host *h);
/* Like leave_print_effects(), for `leave --clone`, which only changes this machine. Does not contact the cluster. */
bool leave_print_local_effects(const struct host *h);

#endif
