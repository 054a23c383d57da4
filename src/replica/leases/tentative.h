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
void tentative_free(struct tentative *t); /* call tentative_clear() first */

/* ---- for the leader ---- */

/* Record how long a quorum has taken to confirm the leadership for a read. This measures the round trip. */
void tentative_note_round(struct tentative *t, uint64_t took_ns);
/* Decide whether to replicate a change now, as a tentative entry, although mounts have not yet dropped their cached
 * copies. Returns 0 if the change must wait for the mounts instead. Otherwise returns a deadline. If the mounts have
 * not dropped their copies by then, the caller must declare the entry void. */
uint64_t tentative_offer_ms(const struct tentative *t);
/* Decide whether the tentative entry `index` of this term is applied (DECISION_VALID) or skipped (DECISION_VOID). Pass
 * DECISION_VALID only after all mounts have dropped the cached data that the entry changes (gate.h). */
void tentative_decide(struct tentative *t, raft_index index, enum decision fate);
/* Propose the results of tentative_decide() that are not in the log yet. Call this in each turn of the event loop. */
void tentative_propose(struct tentative *t);
void tentative_clear(struct tentative *t); /* call this when this node stops leading */

/* ---- for every node that applies entries ---- */

/* Call this at startup, with the index of the last entry that this node had applied before it restarted. */
void tentative_set_recovered(struct tentative *t, raft_index index);
/* Find out whether the next entry, which must be committed, may be applied. `fate` becomes DECISION_VALID (apply it),
 * DECISION_VOID (skip it) or DECISION_OPEN (wait). An entry that is not tentative is always valid. Errors: as
 * wal_read(). */
[[nodiscard]] int tentative_judge_next(struct tentative *t, enum decision *fate,
                                       struct rfs_err *err);
/* A tentative entry that an earlier leader has left undecided becomes valid when that leader's cache leases have
 * expired. Returns that time, or UINT64_MAX if there is nothing to wait for. */
uint64_t tentative_wake_ms(const struct tentative *t);

#endif
