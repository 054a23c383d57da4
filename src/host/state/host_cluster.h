/* Queries and changes the cluster's membership. The functions connect with this host's certificate. */
#ifndef RFS_HOST_STATE_HOST_CLUSTER_H
#define RFS_HOST_STATE_HOST_CLUSTER_H

#include "../../client/health/refusals.h"
#include "../../client/health/standbys.h"
#include "../../cluster/nodes.h"
#include "host_machine.h"

#define HOST_SETTLE_MS 2000u /* after a start, a node connects to the others within this time */

struct host_contacts {
	struct config_node at[SURVEY_NODES_MAX];
	size_t n;
};

/* A summary of what the nodes report about one node, and about the other members. */
struct host_view {
	bool has_leader;
	bool is_refused; /* no other node accepts this host, and at least one rejects it */
	bool answers;    /* the node responded */
	bool is_clone; /* this host runs the node, but another machine responds with the same id */
	bool is_member;
	bool is_voter;
	bool stays_learner; /* the node remains a learner until `raftctl member promote` */
	bool is_settled;    /* no membership change is in progress */
	bool runs;          /* the node responds, or another node receives its messages */
	struct catch_up progress;
	uint64_t applied, leader_commit;
	unsigned other_voters;
	/* The cluster's protocol version, and the newest one that the node supports. 0: unknown. */
	uint32_t cluster_version, node_version_max;
	struct host_contacts others; /* the other nodes that responded */
};

/* Whether this host has received proof from a node that the host's certificate is revoked. */
static inline bool host_is_revoked(const struct host *h)
{
	return machine_has(h, ITEM_REVOCATION);
}

/* Connect with this host's certificate, until host_disconnect(). Returns NULL after an error; `err` may be NULL. */
static inline struct cluster *host_connect(const struct host *h, struct rfs_err *err)
{
	return h->machine->connect(h, err != NULL ? err : &(struct rfs_err){0});
}

static inline void host_disconnect(const struct host *h, struct cluster *c)
{
	if (c != NULL)
		h->machine->disconnect(c);
}

/* Ask all nodes for their status. The result belongs to `c`. */
const struct survey *host_survey(struct cluster *c);
[[nodiscard]] int host_view_node(const struct host *h, raft_id id, struct host_view *view,
                                 struct rfs_err *err);
bool host_is_standby(const struct host *h);
/* Find the member that `text` names. Errors: those of survey_find_node(). */
[[nodiscard]] int host_find_node(const struct host *h, const char *text, raft_id *id,
                                 struct rfs_err *err);
/* Check that an action on this host's node is safe: ask the nodes for their status, and pass the replies to the
 * callback `refusal`, which decides. Returns 0 or the error. */
[[nodiscard]] int host_check_refusal(const struct host *h, refusal_fn *refusal,
                                     struct rfs_err *err);
/* Send the leader a request about the node what.member. */
[[nodiscard]] int host_admin(const struct host *h, struct wire_admin what, struct rfs_err *err);
/* Removing a node that is not a member is treated as success. */
[[nodiscard]] int host_remove_node(const struct host *h, raft_id id, struct rfs_err *err);
/* Add this host's node. It becomes a voter when it has caught up, unless it `stays_learner`. */
[[nodiscard]] int host_add_node(const struct host *h, bool stays_learner, struct rfs_err *err);

/* Fail with -EEXIST, because the cluster at `contact` lists this host's stopped node. The error names the remedy. */
[[nodiscard]] int host_refuse_listed_node(const struct host *h, const char *contact,
                                          struct rfs_err *err);

/* ---- clones: whether another machine, the original, runs this host's node ---- */

enum host_original {
	HOST_ORIGINAL_NONE,
	/* Other nodes report that another machine sends them messages with this node's id. That suggests that this host
	 * is a clone, but does not prove it. They report the same for a moment after this host has lost power or its
	 * address. */
	HOST_ORIGINAL_HEARD,
	HOST_ORIGINAL_ANSWERS, /* another machine responds to requests with this node's id */
};

/* Determine from the nodes' status replies in `s` whether another machine runs this host's node. May block while it
 * looks up a host name. */
enum host_original host_find_original(const struct host *h, const struct survey *s);
/* Whether the status replies in `s` show that the cluster uses the node on this machine, and not a clone of it. */
bool host_is_original(const struct host *h, const struct survey *s);

#endif
