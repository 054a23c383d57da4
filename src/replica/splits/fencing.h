/* Stops this node when another side of a split continues, and saves the changes that only this node has. A node that the
 * winner has kept as a member then follows it. Any other node stays *fenced*, until it rejoins or is recovered. */
#ifndef RFS_REPLICA_FENCING_H
#define RFS_REPLICA_FENCING_H

#include "ledger.h"

struct fencing;

struct fencing *fencing_new(struct core *core, struct members *members,
                            const struct ledger *ledger);
void fencing_free(struct fencing *f);
void fencing_begin(struct fencing *f); /* after the first ledger_work() */
/* Call this in each turn between two entries. Returns true if the other side should get a new report at once. */
bool fencing_work(struct fencing *f);

/* This node's report, borrowed until the next call of a function here. */
const struct split_report *fencing_report(struct fencing *f);
/* Stop for the side that the authentic report `r` names, if that outranks this one and a trusted node vouches for it. */
void fencing_take_report(struct fencing *f, const struct split_report *r);
void fencing_yield(struct fencing *f, const struct split_report *to);
/* Releases before 1.2.0 send no reports. Their recovered node only says where its log had ended. */
void fencing_take_recovery(struct fencing *f, raft_id id, const struct wire_recovery *at);

bool fencing_has_winner(const struct fencing *f);
bool fencing_is_fenced(const struct fencing *f);
raft_term
fencing_term_to_follow(const struct fencing *f); /* of the winner that has kept this node, or 0 */
/* Whether a Raft snapshot of another epoch may replace this node's data. */
bool fencing_may_drop_data(const struct fencing *f);

#endif
