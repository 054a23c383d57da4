/* Takes this host out of its cluster. The data may be deleted only if the cluster has committed the removal, because
 * then a majority of the remaining nodes has every change. In all other cases it is renamed. */
#ifndef RFS_HOST_PROCEDURES_LEAVE_H
#define RFS_HOST_PROCEDURES_LEAVE_H

#include "../state/leave_effects.h"

struct leave_request {
	bool is_forced;  /* leave even if the cluster cannot remove this host */
	bool is_clone;   /* only reset this machine, and do not change the cluster */
	bool is_dry_run; /* stop after the checks */
	/* Tells the user what will stop working, and returns whether that needs confirmation. May be NULL. */
	bool (*show_effects)(const struct host *h);
};

/* Check, ask the user, and let the cluster remove this host. After success, unless r->is_dry_run, h->state is
 * HOST_REMOVED or HOST_ABANDONED, and the caller takes the host down. */
[[nodiscard]] int leave_cluster(struct host *h, const struct leave_request *r, struct rfs_err *err);

#endif
