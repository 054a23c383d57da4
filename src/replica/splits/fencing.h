/* Stops this node from serving when another side of a split has won, and saves the changes that the winning side does
 * not have (docs/internals/splits.md). If the winning side has kept this node as a member, the node then follows that
 * side. Otherwise the node stays *fenced* until `raftctl rejoin` or `raftctl recover` is run on it. */
#ifndef RFS_REPLICA_FENCING_H
#define RFS_REPLICA_FENCING_H

#include "cloned_sides.h"
#include "ledger.h"

struct fencing;

struct fencing *fencing_new(struct core *core, struct members *members, const struct ledger *ledger,
                            const struct cloned_sides *cloned_sides);
void fencing_free(struct fencing *f);
/* Load this node's saved report about the split (split_report.h) from disk. Call this after the first ledger_work(). */
void fencing_begin(struct fencing *f);
/* Call this in each turn of the event loop, but not while a log entry is only partly applied. Returns true if this
 * node's split report has changed and should be sent to the other side of the split immediately. */
bool fencing_work(struct fencing *f);

/* Returns this node's report about the split. It is valid until the next call of any fencing_*() function. */
const struct split_report *fencing_report(struct fencing *f);
/* Handle another node's split report `r` by the rules of standing.h. The caller must have verified its signature. */
void fencing_take_report(struct fencing *f, const struct split_report *r);
/* Accept the sender's side as the winner, whatever the ranks say, because `raftctl rejoin` has named it. It may be this
 * node's own side, but only if that no longer lists this node as a member. */
void fencing_yield(struct fencing *f, const struct split_report *to);
/* Record that a recovery ran on node `id`. `at` says where that node's log ended before the recovery. That counts only
 * while no split report says the same: a recovery by a release before 1.2.0 has left no record to report. */
void fencing_take_recovery(struct fencing *f, raft_id id, const struct wire_recovery *at);

bool fencing_has_winner(const struct fencing *f);
bool fencing_is_fenced(const struct fencing *f);
/* Returns the term of the side that won the split, if that side has kept this node as a member and can bring this node
 * up to date through Raft. Otherwise returns 0. */
raft_term fencing_term_to_follow(const struct fencing *f);
/* Whether a Raft snapshot from the winning side of a split may replace this node's data. If this node has changes that
 * the winning side does not have, the result is false until this node has backed them up. */
bool fencing_may_drop_data(const struct fencing *f);

#endif
