/* The *outline* is the small part of the state machine that may be read at any time. A node applies a long log entry in
 * several steps, and between those steps the entry is half applied (*paused*). Everything outside the outline must be
 * read through core_store(), which asserts that no entry is paused.
 *
 * No function here returns a pointer into the store. Add a function only if it fits one of the sections below. */
#ifndef RFS_REPLICA_OUTLINE_H
#define RFS_REPLICA_OUTLINE_H

#include "../../store/ancestry.h"
#include "../../store/past.h"
#include "../../store/store.h"
#include "../../store/watch_backlog.h"

struct outline;

/* ---- values that do not change until a log entry is fully applied ---- */

struct raft_pos outline_applied(const struct outline *o);
void outline_get_digest(const struct outline *o, struct store_digest *d);
uint64_t outline_epoch(const struct outline *o);
struct ancestor_pair outline_find_ancestors(const struct outline *o, raft_index index);

/* Counters for `raftctl status` and the metrics. While a log entry is half applied, outline_totals() returns the values
 * that outline_freeze() saved earlier. */
struct outline_totals {
	struct store_counts counts;
	struct fs_quota quota; /* of the whole cluster */
	struct store_freeing freeing;
	struct past_status history;
	struct store_history_reach events;
};
struct outline_totals outline_totals(const struct outline *o);

/* ---- values that change in a single step while a log entry is applied ----
 * While an entry is half applied, these functions may already return the new values. That is safe, because the entry is
 * committed. */

uint32_t outline_version(const struct outline *o); /* the cluster's protocol version */
bool outline_is_restricted(const struct outline *o);
uint64_t outline_cluster_id(const struct outline *o);
bool outline_has_seen_acl(const struct outline *o);
bool outline_is_unused(const struct outline *o);

/* These behave like the store_*() functions with the corresponding names. */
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

/* ---- the state of this node's memory and disk, which is not replicated ---- */

/* Returns false if this node has no store, because installing a Raft snapshot failed. In that case, do not call the
 * other functions that read the outline. */
bool outline_has_store(const struct outline *o);
bool outline_is_full(const struct outline *o);
bool outline_is_unwritable(const struct outline *o);
uint64_t outline_disk_bytes(const struct outline *o);
raft_index outline_scrubbed(const struct outline *o);
void outline_find_set_aside(const struct outline *o, char *path, size_t size);

/* ---- for the module that owns the store ---- */

/* Keeps the pointers `store` and `is_paused`, which must stay valid until outline_free(). */
struct outline *outline_new(struct store *const *store, const bool *is_paused);
void outline_free(struct outline *o);
/* Call this before applying log entries. It saves the current results of outline_epoch() and outline_totals(). Those
 * two functions return the saved values while an entry is half applied. */
void outline_freeze(struct outline *o);

#endif
