/* Removes destroyed values from this node's disk, after the node has applied an FS_OP_SCRUB or has
 * installed a Raft snapshot that contains one.
 *
 * The node flushes the state machine, deletes the log up to that entry, and lets a job rewrite the database. Only
 * a finished scrub is recorded on disk, so after a crash the node begins again. */
#ifndef RFS_REPLICA_SCRUBBING_H
#define RFS_REPLICA_SCRUBBING_H

#include "compaction.h"
#include "receiver.h"

struct scrubbing;

struct scrubbing *scrubbing_new(struct core *core, struct compaction *compaction,
                                struct snapshots *snapshots, const struct receiver *receiver);
void scrubbing_free(struct scrubbing *sc); /* after the end of its job */

void scrubbing_reset(struct scrubbing *sc); /* a Raft snapshot has replaced the state machine */

/* At the end of each turn, before compaction_work(). */
void scrubbing_work(struct scrubbing *sc);
uint64_t scrubbing_wake_ms(const struct scrubbing *sc);

#endif
