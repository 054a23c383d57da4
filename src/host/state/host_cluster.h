/* Queries and changes the cluster's membership. The functions connect with this host's certificate. */
#ifndef RFS_HOST_STATE_HOST_CLUSTER_H
#define RFS_HOST_STATE_HOST_CLUSTER_H

#include "../../client/health/refusals.h"
#include "../../raftctl/core/catch_up.h"
#include "../../raftctl/core/survey.h"
#include "host.h"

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
};

/* Whether this host has received proof from a node that the host's certificate is revoked. */
bool host_is_revoked(const struct host *h);
/* Create a client with this host's certificate. Free it with ctl_free_second(). Returns NULL
 * after an error; `err` may be NULL. */
struct ctl *host_connect_ctl(const struct host *h, struct rfs_err *err);
/* Ask all nodes for their status. The result belongs to `client`. */
const struct survey *host_survey_ctl(struct ctl *client);
struct cluster *host_connect(const struct host *h, struct rfs_err *err);
void host_disconnect(const struct host *h, struct cluster *c);
const struct survey *host_survey(struct cluster *c);
int host_view_node(const struct host *h, raft_id id, struct host_view *view, struct rfs_err *err);
bool host_is_standby(const struct host *h);
/* Find the member that `text` names. Errors: those of survey_find_node(). */
int host_find_node(const struct host *h, const char *text, raft_id *id, struct rfs_err *err);
/* Print the warnings about the nodes, and how many failures the cluster survives. */
void host_print_verdict(const struct host *h);
/* Check that an action on this host's node is safe: ask the nodes for their status, and pass the replies to the
 * callback `refusal`, which decides. Returns 0 or the error. */
int host_check_refusal(const struct host *h, refusal_fn *refusal, struct rfs_err *err);
/* Ask the leader to add or remove node `id`, depending on `kind`. Removing a node that is not a member is treated as
 * success. */
int host_admin(const struct host *h, enum wire_admin_kind kind, raft_id id, struct rfs_err *err);
/* Add this host's node. It becomes a voter when it has caught up, unless it `stays_learner`. */
int host_add_node(const struct host *h, bool stays_learner, struct rfs_err *err);
/* If the root directory of the cluster's files still belongs to root, change its owner to the user of this process. */
int host_take_top_directory(const struct host *h, struct rfs_err *err);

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
/* Returns the error with which this host's node last exited, as recorded in its lock file, or 0. Unless `is_running` is
 * NULL, it is set to whether the node is currently running. */
int host_node_failure(const struct host *h, bool *is_running);

#endif
