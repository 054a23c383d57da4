/* Tells the user what will stop working when this host leaves its cluster. */
#ifndef RFS_HOST_STATE_LEAVE_EFFECTS_H
#define RFS_HOST_STATE_LEAVE_EFFECTS_H

#include "host.h"

enum leave_impact {
	LEAVE_AFFECTS_NOBODY,
	/* The cluster loses a voter or a standby, but no program uses this host's mount or its etcd API. */
	LEAVE_AFFECTS_MAJORITY,
	/* A program loses the mount, or its connection to the etcd API. Or, with --clone, this host's node stops but
	 * stays a member of the cluster. */
	LEAVE_AFFECTS_USERS,
};

/* Print what `raftctl leave` would break, as far as this host can find that out. This function changes nothing. */
enum leave_impact leave_print_effects(const struct host *h);
/* Like leave_print_effects(), for `leave --clone`, which only changes this machine. Does not contact the cluster. */
enum leave_impact leave_print_local_effects(const struct host *h);

#endif
