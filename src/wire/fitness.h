/* Decides from health reports whether a standby is fit to become a voter. The leader makes this check before a
 * switchover. `raftctl drill` and `raftctl status` make the same check on the same reports. */
#ifndef RFS_WIRE_FITNESS_H
#define RFS_WIRE_FITNESS_H

#include "codec.h"

/* The recent health reports of the nodes that would be the voters after a switchover. Nodes without a recent report are
 * omitted. */
struct fitness_group {
	const struct wire_health *reports[WIRE_MEMBERS_MAX];
	size_t n;
};

/* Check that node `id` has a health report in `group`, has no disk or data fault, and has a reliable link to every
 * other healthy node in `group`. Otherwise returns -EAGAIN with a message such as "has a full disk". The caller must
 * put the node's name in front of that message. */
[[nodiscard]] int fitness_check(const struct fitness_group *group, raft_id id, struct rfs_err *err);

#endif
