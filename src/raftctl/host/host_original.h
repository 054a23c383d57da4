/* Looks for another machine that runs the node of this host, in the answers of the nodes. */
#ifndef RFS_RAFTCTL_HOST_HOST_ORIGINAL_H
#define RFS_RAFTCTL_HOST_HOST_ORIGINAL_H

#include "../core/survey.h"
#include "host.h"

enum host_original {
	HOST_ORIGINAL_NONE,
	/* Another node hears a process that this host does not run. That is also true for a moment after
	 * this host has lost power or its address. */
	HOST_ORIGINAL_HEARD,
	HOST_ORIGINAL_ANSWERS, /* at an address that this host does not have */
};

/* What `s` says about another machine that runs the node of this host. Looking up a name blocks. */
enum host_original host_find_original(const struct host *h, const struct survey *s);
/* Whether `s` shows that the cluster uses the node that this machine runs. */
bool host_is_original(const struct host *h, const struct survey *s);
/* The error that this host's node has recorded last, or 0. `is_running` may be NULL. */
int host_node_failure(const struct host *h, bool *is_running);

#endif
