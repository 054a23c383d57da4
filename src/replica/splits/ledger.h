/* Maintains the replicated record of a split: which nodes a takeover or recovery left out, and which of their changes
 * are not merged yet (src/roster/split.h). The leader collects updates in a draft of the record, and proposes that
 * draft. */
#ifndef RFS_REPLICA_LEDGER_H
#define RFS_REPLICA_LEDGER_H

#include "../../roster/split_report.h"
#include "../members/registrar.h"

struct ledger;

/* `trust` and `registrar` are NULL if the cluster does not manage its certificates. */
struct ledger *ledger_new(struct core *core, struct changes *changes, struct members *members,
                          const struct incarnations *incarnations, struct trust *trust,
                          struct registrar *registrar);
void ledger_free(struct ledger *l);

/* Call this at startup, and in each turn of the event loop, but not while a log entry is only partly applied. */
void ledger_work(struct ledger *l);

/* Returns the record of the split as of the last applied log entry. */
const struct split_record *ledger_record(const struct ledger *l);
/* Returns the roster (the list of hosts that may connect) that this node uses, or NULL if the cluster does not manage
 * its certificates. */
const struct roster *ledger_roster(const struct ledger *l);
/* Adopt the roster that came with the split report `r`, if that roster is newer than this node's.
 *
 * A stopped node calls this only if the winning side has kept it as a member. It needs the winner's roster, because its
 * own may have revoked the winner's nodes. Any other stopped node no longer compares its data with that of other nodes.
 *
 * A revocation in the other side's roster proves nothing if that side has made fewer recoveries. With equally many, it
 * proves nothing if it comes from a node that the
 * split still waits for. */
void ledger_take_roster(const struct ledger *l, const struct split_report *r);
struct split_rank ledger_rank(const struct ledger *l);
/* Fill in this node's split report `own`. own->sender gets this node's identity. own->side gets the rank, the members
 * and the split record of this node's side of the split. */
void ledger_describe(const struct ledger *l, struct split_report *own);

/* On the leader, apply the report `r` to the next split record that the leader will propose, and return false. On any
 * other node, change nothing, and return whether `r` would change the split record. If so, the caller should forward
 * `r` to the leader. */
bool ledger_take_report(struct ledger *l, const struct split_side *own,
                        const struct split_report *r, bool is_authentic);
/* Handle a WIRE_ADMIN_SPLIT_* request. Returns false, and does nothing, if `ask` is of any other kind. */
bool ledger_handle(struct ledger *l, struct replica_client *c, const struct wire_admin *ask);
void ledger_get_status(const struct ledger *l, struct wire_split_status *st);

#endif
