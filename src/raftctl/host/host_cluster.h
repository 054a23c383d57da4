/* Requests of this host to the cluster. */
#ifndef RFS_RAFTCTL_HOST_HOST_CLUSTER_H
#define RFS_RAFTCTL_HOST_HOST_CLUSTER_H

#include "host.h"

/* What the nodes report about one node and the other members. */
struct host_view {
	bool has_leader;
	bool is_refused; /* no other node accepts this host, and at least one refuses it */
	bool answers;    /* the node itself */
	bool is_member;
	bool is_voter;
	bool is_settled; /* no change of the members is in progress */
	bool receives_snapshot;
	uint64_t applied, leader_commit;
	unsigned other_voters, other_voters_up;
};

/* Create a client with this host's certificate. Free it with ctl_free_second(). NULL: error. */
struct ctl *host_connect(const struct host *h, struct rfs_err *err);
int host_view_node(const struct host *h, raft_id id, struct host_view *view, struct rfs_err *err);
/* Whether the other voters that answer are a majority, even while the node is stopped. */
bool host_others_have_quorum(const struct host_view *view);
/* Send a request about node `id` to the leader. Removing a node that is no member succeeds. */
int host_admin(const struct host *h, enum wire_admin_kind kind, raft_id id, struct rfs_err *err);
/* Give the cluster's top directory to the user of this process, if it still belongs to root. */
int host_take_top_directory(const struct host *h, struct rfs_err *err);

#endif
