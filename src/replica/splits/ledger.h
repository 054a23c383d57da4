/* Keeps the replicated record of a split (src/roster/split.h). The leader collects changes in a draft, and proposes it. */
#ifndef RFS_REPLICA_LEDGER_H
#define RFS_REPLICA_LEDGER_H

#include "../../roster/split_report.h"
#include "../members/registrar.h"

struct ledger;

/* `trust` and `registrar` are NULL without managed certificates. */
struct ledger *ledger_new(struct core *core, struct changes *changes, struct members *members,
                          const struct incarnations *incarnations, struct trust *trust,
                          struct registrar *registrar);
void ledger_free(struct ledger *l);

/* Call this at the start, and in each turn between two entries. */
void ledger_work(struct ledger *l);

const struct split_record *ledger_record(const struct ledger *l); /* the applied one */
const struct roster *ledger_roster(const struct ledger *l);       /* the one in use, or NULL */
void ledger_take_roster(const struct ledger *l, const struct split_report *r); /* if it is newer */
struct split_rank ledger_rank(const struct ledger *l);
/* Set the sender's identity and its side. */
void ledger_describe(const struct ledger *l, struct split_report *own);

/* Returns true if the report has news that only the leader can record, and this node is not the leader. */
bool ledger_take_report(struct ledger *l, const struct split_side *own,
                        const struct split_report *r, bool is_authentic);
/* Answer a request of the kinds WIRE_ADMIN_SPLIT_*. Returns false for any other. */
bool ledger_handle(struct ledger *l, struct replica_client *c, const struct wire_admin *ask);
void ledger_get_status(const struct ledger *l, struct wire_split_status *st);

#endif
