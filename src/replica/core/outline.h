/* The *outline* of the state machine: the few facts that may be read at any time, even while a long
 * entry is paused. Everything else needs core_store(), which asserts that no entry is paused.
 *
 * No function here returns a pointer into the store. Add a fact only if it fits one of the sections. */
#ifndef RFS_REPLICA_OUTLINE_H
#define RFS_REPLICA_OUTLINE_H

#include "../../store/ancestry.h"
#include "../../store/past.h"
#include "../../store/store.h"
#include "../../store/watch_backlog.h"

struct outline;

/* ---- facts that show nothing of a paused entry ---- */

struct raft_pos outline_applied(const struct outline *o);
void outline_get_digest(const struct outline *o, struct store_digest *d);
uint64_t outline_epoch(const struct outline *o);
struct ancestor_pair outline_find_ancestors(const struct outline *o, raft_index index);

/* For the status and the metrics. During a pause, these are the values at outline_freeze(). */
struct outline_totals {
	struct store_counts counts;
	struct store_freeing freeing;
	struct past_status history;
	struct store_history_reach events;
};
struct outline_totals outline_totals(const struct outline *o);

/* ---- facts that an entry changes in one step ----
 * They may already have their values from after the paused entry, which is committed. */

uint32_t outline_version(const struct outline *o); /* the cluster's protocol version */
bool outline_is_restricted(const struct outline *o);
bool outline_is_unused(const struct outline *o);

/* Like the functions of the store with the same names. */
bool outline_session_known(const struct outline *o, uint64_t id);
bool outline_session_has_client(const struct outline *o, uint64_t id);
bool outline_session_caches(const struct outline *o, uint64_t id);
bool outline_session_is_foreign(const struct outline *o, uint64_t id, struct fs_caller caller);
uint64_t outline_session_caller(const struct outline *o, uint64_t id);
uint64_t outline_session_timeout_ms(const struct outline *o, uint64_t id);
void outline_session_get_numbers(const struct outline *o, uint64_t id, uint64_t *lowest,
                                 uint64_t *seq);
uint64_t outline_find_permitted_lease(const struct outline *o, struct fs_caller caller,
                                      const struct fs_op *op);

/* ---- facts about this node's memory and disk, which are not replicated ---- */

/* false: a Raft snapshot could not be installed. No other fact may be read then. */
bool outline_has_store(const struct outline *o);
bool outline_is_full(const struct outline *o);
bool outline_is_unwritable(const struct outline *o);
uint64_t outline_disk_bytes(const struct outline *o);
raft_index outline_scrubbed(const struct outline *o);
void outline_find_set_aside(const struct outline *o, char *path, size_t size);

/* ---- for the owner of the store ---- */

/* Borrows the owner's variables `store` and `is_paused` until outline_free(). */
struct outline *outline_new(struct store *const *store, const bool *is_paused);
void outline_free(struct outline *o);
/* Copy the facts that cannot be read during a pause. Call this before entries are applied. */
void outline_freeze(struct outline *o);

#endif
