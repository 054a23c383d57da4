/* Decides from the answers of the nodes whether a command of raftctl could stop a cluster that works. The commands and
 * `raftctl doctor` ask the same functions, so doctor advises nothing that a command then refuses.
 *
 * Each function returns 0 if the command may go on for node `id`. Otherwise `err` has the reason, and
 * the caller adds what the user can do. */
#ifndef RFS_CLIENT_HEALTH_REFUSALS_H
#define RFS_CLIENT_HEALTH_REFUSALS_H

#include "../survey.h"

typedef int refusal_fn(const struct survey *s, raft_id id, struct rfs_err *err);

/* Check whether `raftctl upgrade` may restart the node without stopping the cluster. A cluster of one or two voters
 * pauses in every restart, so there it is enough that all voters run. Error: RFS_ENOQUORUM. */
int refusal_of_restart(const struct survey *s, raft_id id, struct rfs_err *err);
/* Check whether `raftctl rebuild` may stop the node: the other nodes must be able to commit without it. Error:
 * RFS_ENOQUORUM. */
int refusal_of_rebuild(const struct survey *s, raft_id id, struct rfs_err *err);
/* Check whether `raftctl leave` or `member remove` may remove the node: the remaining voters must be able to commit.
 * Errors: -EBUSY: the node is the last voter with data; RFS_ENOQUORUM. */
int refusal_of_removal(const struct survey *s, raft_id id, struct rfs_err *err);
/* Check whether `raftctl recover` or `takeover` may run on the node: the cluster must have lost its majority. Errors: -EBUSY: a
 * majority runs without the node, or a voter with SIGN_STALLS may belong to one; -EAGAIN: no majority is seen, but
 * some node is in contact with a leader. If that leader has just lost its majority, it steps down soon. */
int refusal_of_recovery(const struct survey *s, raft_id id, struct rfs_err *err);

/* Whether any node leads, or is in contact with a leader. If so, `report` gets that node's health report. */
bool refusals_find_leader_contact(const struct survey *s, struct wire_health *report);

#endif
