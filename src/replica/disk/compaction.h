/* Flushes and log compaction. A job writes the changes of applied entries from memory to disk. Then
 * the log deletes these entries, except some of the last ones: followers that are a little behind
 * still need them. Up to a limit, it also keeps the entries that a node will need after it has
 * installed a snapshot. */
#ifndef RFS_REPLICA_COMPACTION_H
#define RFS_REPLICA_COMPACTION_H

#include "snapshots.h"
#include "space.h"

struct compaction;

struct compaction *compaction_new(struct core *core, struct space *space,
                                  const struct snapshots *snapshots);
void compaction_free(struct compaction *cp); /* after the end of its job */

/* Count an applied entry with `bytes` of payload. The counts decide when the next flush starts. */
void compaction_note_applied(struct compaction *cp, size_t bytes);
/* A snapshot was installed, and is completely on disk: count the applied entries from 0 again. */
void compaction_reset(struct compaction *cp);
/* Start a flush soon, unless the entry `index` is flushed. Returns whether it is. */
bool compaction_flush_upto(struct compaction *cp, raft_index index);
/* Delete the entries up to `upto` as far as wal_cut() can, whoever needs them. They must be flushed. */
void compaction_cut_log(struct compaction *cp, raft_index upto);
/* Whether the store was opened without room, and can be opened for writing as soon as nothing holds it. */
bool compaction_waits_for_store(const struct compaction *cp);
/* At the end of each turn: start a flush if enough has been applied since the last one. */
void compaction_work(struct compaction *cp);

#endif
