/* Lets the leader replicate a change while mounts still drop their cached copies, which saves a round
 * trip between distant hosts (docs/internals/leases.md, "Tentative entries").
 *
 * A tentative entry is committed like any other, but a node applies it only when it knows the entry's *fate*:
 * valid or void. The leader that has proposed the entry decides that with a later entry, the decision. */
#ifndef RFS_REPLICA_TENTATIVE_H
#define RFS_REPLICA_TENTATIVE_H

#include "../../wal/decision.h"
#include "leases.h"

struct tentative;

struct tentative *tentative_new(struct core *core, struct leases *leases);
void tentative_free(struct tentative *t); /* after tentative_clear() */

/* ---- for the leader ---- */

void tentative_note_round(struct tentative *t, uint64_t took_ns); /* duration of a read round */
/* Whether to propose a waiting change as a tentative entry now. If so, returns the time at which the
 * caller must declare the entry void if the change still waits; otherwise 0. */
uint64_t tentative_offer_ms(const struct tentative *t);
/* Decide the fate of an entry of this term. DECISION_VALID means that the gate (gate.h) no longer holds the change
 * back. */
void tentative_decide(struct tentative *t, raft_index index, enum decision fate);
/* Propose the decisions that are not in the log yet. Call this in each turn. */
void tentative_propose(struct tentative *t);
void tentative_clear(struct tentative *t); /* this node no longer leads */

/* ---- for applying ---- */

/* Call this at the start: before its restart, this node had applied the entries up to `index`. */
void tentative_set_recovered(struct tentative *t, raft_index index);
/* Get the fate of the next entry to apply, which must be committed. DECISION_OPEN: it must not be
 * applied yet. Other entries than tentative ones are valid. Errors: as wal_read(). */
int tentative_judge_next(struct tentative *t, enum decision *fate, struct rfs_err *err);
/* The time at which an undecided entry may become valid because old cache leases expire; UINT64_MAX: never. */
uint64_t tentative_wake_ms(const struct tentative *t);

#endif
