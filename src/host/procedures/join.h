/* Starts the programs of a host that has just got its certificate, and makes its node a member. `raftctl init` runs
 * the same steps, but its node is a member from the start. */
#ifndef RFS_HOST_PROCEDURES_JOIN_H
#define RFS_HOST_PROCEDURES_JOIN_H

#include "../state/host.h"

struct join {
	bool adds_node;       /* the node is not a member yet */
	bool stays_learner;   /* only with host.has_no_roster; otherwise the token decides */
	const char *replaced; /* the id, name or address of a dead node to remove first, or NULL */
	int64_t now_s;        /* the date; only needed with `replaced` */

	/* How far join_start() has come: */
	bool has_started_mount, may_be_member, is_added;
};

/* Returns when the mount responds, and the node, if the host has one, has caught up and has its final role. */
[[nodiscard]] int join_start(struct host *h, struct join *j, struct rfs_err *err);
/* After a failed setup, make sure that the cluster does not know this host. `undo` returns the certificate, as
 * enroll_undo() does. After an error with j->may_be_member, the cluster may depend on the node. */
[[nodiscard]] int join_withdraw(const struct host *h, const struct join *j, struct rfs_err *err,
                                int (*undo)(const struct host *h, void *ctx, struct rfs_err *err),
                                void *ctx);

#endif
