/* Opens new connections to nodes, and asks these nodes for a dial-back (src/wire/dial_back.h). */
#ifndef RFS_RAFTCTL_SYNC_PROBES_H
#define RFS_RAFTCTL_SYNC_PROBES_H

#include "../core/ctl.h"

struct probe_target {
	raft_id id; /* 0: any node */
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;
	bool was_up; /* when the plan was made */
};

/* Numbers of targets. */
struct probe_counts {
	unsigned outgoing; /* this host connects to them */
	unsigned incoming; /* they connect to this host's node */
};

struct probe_plan {
	struct probe_target targets[WIRE_MEMBERS_MAX];
	size_t n_targets;
	struct probe_counts needed;
	raft_id own_node;
	bool may_be_stopped; /* a closed port of `own_node` counts as reached */
	uint64_t limit_ms;
};

struct probe_result {
	struct probe_counts reached;
	bool is_stopped;     /* the port of `own_node` is closed */
	uint64_t slowest_ms; /* the duration of the slowest successful attempt */
};

/* Repeat the attempts until the needed numbers are reached, or for `limit_ms`. Runs the event loop.
 * Error: RFS_ENOQUORUM; `result` is valid then too. */
int probes_run(struct ctl *ctl, const struct probe_plan *plan, struct probe_result *result,
               struct rfs_err *err);

#endif
