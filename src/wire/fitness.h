/* Decides from health reports whether a standby could work as a voter. The leader applies this rule before a switchover,
 * and `raftctl drill` and `raftctl status` apply it to the same reports. */
#ifndef RFS_WIRE_FITNESS_H
#define RFS_WIRE_FITNESS_H

#include "codec.h"

/* The recent reports of the nodes that would vote together. A silent node is left out. */
struct fitness_group {
	const struct wire_health *reports[WIRE_MEMBERS_MAX];
	size_t n;
};

/* Check that node `id` has a report, no fault of its disk or data, and a reliable link to each other node of the group.
 * Error: -EAGAIN; the message continues a sentence that begins with the node's name. */
int fitness_check(const struct fitness_group *group, raft_id id, struct rfs_err *err);

#endif
