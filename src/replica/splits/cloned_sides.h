/* Recognizes a side of a split that is only a *copy*: `recover` or `takeover` ran on a cloned disk, while the original
 * of that node kept running. Such a side outranks the cluster, but must not stop it (docs/internals/splits.md).
 *
 * Only the original can prove that, because it receives a report about a recovery that it has never made. It then lists
 * the copy's epoch in its own report, and the other members adopt that list. Until then they merely suspect a copy, for
 * as long as they hear the original. */
#ifndef RFS_REPLICA_CLONED_SIDES_H
#define RFS_REPLICA_CLONED_SIDES_H

#include "../../roster/split_report.h"
#include "../agreement/peer_health.h"

struct cloned_sides;

struct cloned_sides *cloned_sides_new(struct core *core, const struct peer_health *peer_health);
void cloned_sides_free(struct cloned_sides *cs);

/* In all functions, `own` is this node's report, and `r` is another node's. */

/* Returns the member of this node's side from whose copy `side` is known or suspected to come, or 0. */
raft_id cloned_sides_find_original(const struct cloned_sides *cs, const struct split_report *own,
                                   const struct split_side *side);
/* Add to own->copies what the trusted report `r` proves. Returns whether the list has changed. */
bool cloned_sides_learn(const struct cloned_sides *cs, struct split_report *own,
                        const struct split_report *r);

/* Remember if the signed report `r` shows that a copy runs, or that this node belongs to one. */
void cloned_sides_note_report(struct cloned_sides *cs, const struct split_report *own,
                              const struct split_report *r);
/* Whether such a report has arrived in the last seconds.
 *
 * While this is true, the node warns of the copy. Both sides do so until 10 s after their last contact. */
bool cloned_sides_is_seen(const struct cloned_sides *cs);
void cloned_sides_get_status(const struct cloned_sides *cs, struct wire_copy *st);

#endif
