/* What stops working when this host leaves its cluster. */
#ifndef RFS_RAFTCTL_HOST_LEAVE_EFFECTS_H
#define RFS_RAFTCTL_HOST_LEAVE_EFFECTS_H

#include "host.h"

enum leave_impact {
	LEAVE_AFFECTS_NOBODY,
	LEAVE_AFFECTS_MAJORITY, /* the cluster loses a voter, but no program uses this host */
	LEAVE_AFFECTS_USERS, /* a program loses the mount or its connection, or a member goes down */
};

/* Print what leaving would break, as far as that can be found out. Changes nothing. */
enum leave_impact leave_print_effects(const struct host *h);
/* Like leave_print_effects(), for `leave --clone`, which only changes this machine. Does not contact the cluster. */
enum leave_impact leave_print_local_effects(const struct host *h);

#endif
