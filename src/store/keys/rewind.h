/* Reads a range of keys at a past revision. The caller searches the current keys as usual. These functions then replace
 * each key that has changed since that revision by its old state from the watch backlog (../watch_backlog.h).
 *
 * The watch backlog differs between nodes, so these functions must never be used while applying a log entry. */
#ifndef RFS_STORE_KEYS_REWIND_H
#define RFS_STORE_KEYS_REWIND_H

#include "search.h"

/* The keys of a range that have changed since a revision. If the struct is all zeros, none has changed. */
struct store_rewind {
	struct store_old_state *changed; /* sorted like the keys in the reply */
	size_t n;
	/* How many of these keys existed at the revision, and how many exist now. */
	size_t n_then, n_now;
};

/* Collect the keys of a RANGE step that have changed since the step's revision, which must be in the past. `q` supplies
 * the client's access levels and the work budget. The caller frees rw->changed, even after an error.
 *
 * Returns -ESTALE if events are missing from the watch backlog, or if the client has compacted the revision. Returns
 * -E2BIG if the budget is exhausted. */
[[nodiscard]] int store_rewind_collect(struct store *s, struct store_rewind *rw,
                                       struct store_search *q, const struct etcd_step *step);
/* Replace the sorted keys that `q` has found by the keys as they were at the revision. The results point into `rw`.
 *
 * A caller that wants only the first n old keys need not search the whole range: the first (n + rw->n_now) current keys
 * are enough. The same holds for the last n keys. */
void store_rewind_merge(const struct store_rewind *rw, struct store_search *q);

#endif
