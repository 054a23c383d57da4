/* Decides what `raftctl leave` does with the data of a host. The command acts on this decision, and each message that
 * offers the command describes it. No I/O. */
#ifndef RFS_RAFTCTL_HOST_LEAVE_PLAN_H
#define RFS_RAFTCTL_HOST_LEAVE_PLAN_H

#include "host.h"

struct leave_facts {
	enum host_state state;
	bool is_clone;   /* the command has --clone */
	bool is_revoked; /* the host has a proof that the cluster has revoked it */
	/* The node is diverged, or has set aside a diverged copy. So it may have changes that the other nodes lack. */
	bool may_have_only_copy;
};

/* Whether the data is deleted instead of renamed. `is_confirmed`: the cluster has just removed the host. */
bool leave_deletes_data(struct leave_facts f, bool is_confirmed);
/* Returns a static text such as "renames the data and the keys of the host, and deletes none". */
const char *leave_describe(struct leave_facts f);

#endif
