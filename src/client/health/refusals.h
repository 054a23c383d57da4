/* Decides from the answers of the nodes whether a command could stop a cluster that works. The commands
 * and `raftctl doctor` ask the same functions, so doctor advises nothing that a command then refuses.
 *
 * Each function returns 0 if the command may go on for node `id`. Otherwise `err` has the reason, and
 * the caller adds what the user can do. */
#ifndef RFS_CLIENT_HEALTH_REFUSALS_H
#define RFS_CLIENT_HEALTH_REFUSALS_H

#include "../survey.h"

typedef int refusal_fn(const struct survey *s, raft_id id, struct rfs_err *err);

/* For `upgrade`. A cluster of one or two voters pauses in every restart, so there it is enough that
 * all voters run. Error: RFS_ENOQUORUM. */
int refusal_of_restart(const struct survey *s, raft_id id, struct rfs_err *err);
/* For `rebuild`: the others must commit while the node is stopped. Error: RFS_ENOQUORUM. */
int refusal_of_rebuild(const struct survey *s, raft_id id, struct rfs_err *err);
/* For `leave` and `member remove`: the remaining voters must commit. Errors: -EBUSY: the node is the
 * last voter with data; RFS_ENOQUORUM. */
int refusal_of_removal(const struct survey *s, raft_id id, struct rfs_err *err);
/* For `recover`. Errors: -EBUSY: a majority runs without the node; -EAGAIN: no majority is seen, but a
 * node is in contact with a leader. If that leader has just lost its majority, it steps down soon. */
int refusal_of_recovery(const struct survey *s, raft_id id, struct rfs_err *err);

/* Returns the report of a node that leads, or hears its leader, in `report`. False: there is none. */
bool refusals_find_leader_contact(const struct survey *s, struct wire_health *report);

#endif
