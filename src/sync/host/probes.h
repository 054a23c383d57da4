/* Tests the connectivity between this host and the nodes, in both directions. This module opens new connections to
 * nodes, and asks each node for a *dial-back*: a new connection from that node to this host's node
 * (src/wire/dial_back.h). */
#ifndef RFS_SYNC_HOST_PROBES_H
#define RFS_SYNC_HOST_PROBES_H

#include "../../cluster/local/connection.h"

struct probe_target {
	raft_id id; /* the expected node id; 0: accept any node */
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;
	bool was_up; /* the node was up when the targets were chosen */
};

/* How many targets are reachable in each direction. */
struct probe_counts {
	unsigned outgoing; /* targets that this host can connect to */
	unsigned incoming; /* targets that can connect to this host's node */
};

struct probe_plan {
	struct probe_target targets[WIRE_MEMBERS_MAX];
	size_t n_targets;
	struct probe_counts needed;
	raft_id own_node;
	/* The probed nodes connect back to `own_node`, the node on this host. If this flag is set, such an attempt also
	 * counts as a success if it ends with "connection refused", because `own_node` may simply be stopped. */
	bool may_be_stopped;
	uint64_t limit_ms;
};

struct probe_result {
	struct probe_counts reached;
	/* A probed node tried to connect back to the node on this host, and got "connection refused". */
	bool is_stopped;
	uint64_t slowest_ms; /* the duration of the slowest successful attempt */
};

/* Probe the targets repeatedly, until the counts in plan->needed are reached or plan->limit_ms has passed. Runs the
 * event loop. Returns RFS_ENOQUORUM on a timeout; `result` is valid in either case. */
[[nodiscard]] int probes_run(struct connection *c, const struct probe_plan *plan,
                             struct probe_result *result, struct rfs_err *err);

#endif
