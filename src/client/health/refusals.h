/* Decides from the nodes' status replies whether a raftctl command could stop a working cluster. The commands and
 * `raftctl doctor` call the same functions, so doctor never recommends a command that would then refuse to run.
 *
 * Each function returns 0 if the command may proceed for node `id`. Otherwise `err` has the reason, and the caller adds
 * what the user can do. */
#ifndef RFS_CLIENT_HEALTH_REFUSALS_H
#define RFS_CLIENT_HEALTH_REFUSALS_H

#include "../survey.h"

typedef int refusal_fn(const struct survey *s, raft_id id, struct rfs_err *err);

/* Check whether a request from this host can reach a leader that can commit it. Each command that changes the cluster
 * needs that, and otherwise fails after its timeout. `id` is not used. Error: RFS_ENOQUORUM. */
int refusal_of_request(const struct survey *s, raft_id id, struct rfs_err *err);
/* Check whether `raftctl upgrade` may restart the node without stopping the cluster. A cluster of one or two voters
 * pauses during every restart, so such a cluster passes the check if all its voters are running. Error:
 * RFS_ENOQUORUM. */
int refusal_of_restart(const struct survey *s, raft_id id, struct rfs_err *err);
/* Check whether `raftctl rebuild` may stop the node: the other nodes must be able to commit without it. Error:
 * RFS_ENOQUORUM. */
int refusal_of_rebuild(const struct survey *s, raft_id id, struct rfs_err *err);
/* Check whether `raftctl leave` or `member remove` may remove the node: the remaining voters must be able to commit.
 * Errors: -EBUSY: the node is the last voter with data; RFS_ENOQUORUM. */
int refusal_of_removal(const struct survey *s, raft_id id, struct rfs_err *err);
/* Check whether `raftctl recover` or `takeover` may run on the node: the cluster must have lost its majority. Errors:
 *   -EBUSY   A majority is running without the node. Or a voter accepts connections but does not respond
 *            (SIGN_STALLS), and may belong to a majority.
 *   -EAGAIN  No majority is visible, but some node is in contact with a leader. If that leader has just lost its
 *            majority, it will step down soon. */
int refusal_of_recovery(const struct survey *s, raft_id id, struct rfs_err *err);
/* The same for a node that is stopped, and whose data lists these `voters`. The nodes that respond may have an older
 * list, so a voter that does not respond blocks the recovery if it may belong to a majority of either list. */
int refusal_of_offline_recovery(const struct survey *s, raft_id id, const raft_id *voters,
                                size_t n_voters, struct rfs_err *err);

/* Whether any node leads, or is in contact with a leader. If so, `report` gets that node's health report. */
bool refusals_find_leader_contact(const struct survey *s, struct wire_health *report);

#endif
