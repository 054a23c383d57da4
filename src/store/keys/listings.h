/* Makes reading one page of a large range cost only as much as the keys on that page.
 *
 * A *listing* is the sorted set of the keys that one search has found (search.h). A store keeps the listings of
 * expensive searches in memory. Before a read uses a listing, the events in the watch backlog
 * (../watch_backlog.h) bring it up to date. So applying a change does no work for listings.
 *
 * Listings differ between nodes, and they change what a search costs. So a log entry must never use them. */
#ifndef RFS_STORE_KEYS_LISTINGS_H
#define RFS_STORE_KEYS_LISTINGS_H

#include "search.h"

/* The part of a range that the caller needs: its first or last `n` keys. */
struct store_window {
	uint64_t n;     /* number of keys; UINT64_MAX: all of them */
	bool is_at_end; /* true: the last `n` keys of the range; false: the first ones */
};

/* Find and sort the keys of `range`, from a cached listing if possible. q->keys may then contain only the keys that
 * `window` asks for, but *count is the number of keys in the whole range. `range` must not be a single key. */
[[nodiscard]] int store_listings_search(struct store *s, struct store_search *q,
                                        const struct etcd_range *range, struct store_window window,
                                        uint64_t *count);

/* Free the cached listings (sorted key sets) that lag too far behind the store to be brought up to date. */
void store_listings_trim(struct store *s);
void store_listings_free(struct store *s);

#endif
