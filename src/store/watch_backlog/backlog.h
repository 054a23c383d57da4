/* Adds events to the watch backlog, the node's buffer of recent key changes, and keeps it across a restart.
 * ../watch_backlog.h declares the functions that read it. */
#ifndef RFS_STORE_WATCH_BACKLOG_BACKLOG_H
#define RFS_STORE_WATCH_BACKLOG_BACKLOG_H

#include "../watch_backlog.h"
#include "../records/state.h"
#include "summary.h"

/* Whether the watch backlog would keep a value of this size. If so, the caller must include the value in the
 * event. */
bool store_backlog_wants(struct store *s, uint64_t value_bytes);
void store_backlog_add(struct store *s, const struct history_event *e);
/* Let `reader`, a new read-only view of `s`, see the events from the log index `from` on, without copying them. They
 * are not evicted until store_backlog_free(reader), so the watch backlog may exceed its limit meanwhile. */
void store_backlog_lend(struct store *s, struct store *reader, raft_index from);
/* Returns a summary of the keys that have changed before store_history_start(), where the watch backlog begins. The
 * events of these changes are already evicted. The summary may also include some later changes. */
const struct summary *store_backlog_summary(struct store *s);
[[nodiscard]] int store_backlog_load(struct store *s);
/* Write the watch backlog to the engine. The engine must have no uncommitted changes. */
void store_backlog_save(struct store *s, bool is_stopping);
void store_backlog_free(struct store *s);

#endif
