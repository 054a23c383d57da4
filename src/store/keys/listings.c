/* Caches the sorted keys of large ranges (the *listings*), and brings them up to date.
 *
 * A client that lists keys page by page first asks for the whole range, and then for ever smaller parts of it. So the
 * listing made for the first page serves all later pages.
 *
 * A read-only view of the store (store_reader_open()) may run on another thread, so it cannot share the store's cache.
 * The view borrows the listings that its request needs. Afterwards it returns them to the store, together with any
 * listings that it has made. */
#include "listings.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "../watch_backlog.h"
#include "../inodes/zones.h"
#include "key_tree.h"

#define LISTINGS_MAX       128u
#define LISTINGS_BYTES_MAX (128u << 20)
/* A cached listing that lags behind the store by more than this many key changes is freed, because updating it would
 * delay other clients. */
#define EVENTS_BEHIND_MAX 65536u
/* Outdated listings are freed once every TRIM_PERIOD log entries. */
#define TRIM_PERIOD 4096u

/* The following costs are in units of search work (store_search.budget): reading one short name costs 1. */

/* The result of a search is cached only if the search cost at least this much. */
#define COST_TO_KEEP 256u
/* A search is considered wasteful if it costs more than this per key found. That happens when the search reads many
 * names outside its range. */
#define WASTEFUL_COST 16u
/* add_wider_listing() searches a wider range than the client requested, in order to cache it. The wider search may cost
 * up to this many times as much as the client's search. */
#define WIDER_COST_FACTOR  4u
#define KEY_BYTES_PER_COST 128u

struct store_listing {
	struct etcd_range range; /* points into `bounds` */
	struct buf bounds;
	/* The client for which the listing was made. If access rules restrict this client, the listing has only the
	 * keys that the client may read. */
	struct fs_caller caller;
	raft_index revision;
	/* The keys exactly as the client gets them, with or without a leading slash. */
	struct key_tree keys;
	struct store_listing *prev, *next;
};

/* ---- ranges ---- */

/* Whether the range `outer` contains all keys of `inner`, and shows them in the same form (with or without a leading
 * slash). */
static bool range_covers(const struct etcd_range *outer, const struct etcd_range *inner)
{
	if (inner->end.len == 0 || inner->dialect != outer->dialect ||
	    etcd_range_spelling(inner) != etcd_range_spelling(outer) ||
	    fs_str_cmp(inner->key, outer->key) < 0)
		return false;
	return etcd_range_is_endless(outer) ||
	       (!etcd_range_is_endless(inner) && fs_str_cmp(inner->end, outer->end) <= 0);
}

/* Returns a wider range that is worth caching: all keys in the directory that contains `range`. In the root directory,
 * these are all keys with the same first byte. The result points into `range` and `end`. It does not always contain all
 * of `range`, so the caller must check that. */
static struct etcd_range widen_range(const struct etcd_range *range, struct buf *end)
{
	struct fs_str prefix = {range->key.p, MIN(range->key.len, 1)};

	for (uint32_t i = 0; i < MIN(range->key.len, range->end.len); i++) {
		if (range->key.p[i] != range->end.p[i])
			break;
		if (range->key.p[i] == '/')
			prefix.len = i + 1;
	}
	buf_put(end, prefix.p, prefix.len);
	if (end->len > 0)
		end->data[end->len - 1]++;
	return (struct etcd_range){prefix, {(const char *)end->data, prefix.len}, range->dialect};
}

/* Build a key as the client gets it: `path`, with a leading slash if `shown` is ETCD_SLASH. The result points into
 * `text`. */
static struct fs_str show_key(struct buf *text, struct fs_str path, enum etcd_spelling shown)
{
	buf_clear(text);
	buf_put_u8(text, '/');
	buf_put(text, path.p, path.len);
	return shown == ETCD_SLASH ? (struct fs_str){(const char *)text->data, path.len + 1}
	                           : (struct fs_str){(const char *)text->data + 1, path.len};
}

/* ---- the cache of listings, with the most recently used one first ---- */

static size_t memory_of(const struct store_listing *l)
{
	return l->bounds.cap + l->keys.memory_bytes;
}

static void free_listing(struct store_listing *l)
{
	key_tree_clear(&l->keys);
	buf_free(&l->bounds);
	free(l);
}

static void drop_listing(struct store *s, struct store_listing *l)
{
	DL_DELETE(s->listings, l);
	free_listing(l);
}

static bool serves(const struct store_listing *l, const struct etcd_range *range,
                   struct fs_caller caller)
{
	return l->caller.is_limited == caller.is_limited && l->caller.id == caller.id &&
	       range_covers(&l->range, range);
}

/* Add a listing to the store's cache. Evict the listings whose ranges it contains, and the least recently used ones
 * that exceed the cache's limits. */
static void keep_listing(struct store *s, struct store_listing *added)
{
	struct store_listing *l, *next;
	size_t n = 0, bytes = 0;

	DL_PREPEND(s->listings, added);
	DL_FOREACH_SAFE (s->listings, l, next) {
		if (n == LISTINGS_MAX || bytes + memory_of(l) > LISTINGS_BYTES_MAX ||
		    (l != added && serves(added, &l->range, l->caller))) {
			drop_listing(s, l);
		} else {
			n++;
			bytes += memory_of(l);
		}
	}
}

static bool can_catch_up(const struct store *s, const struct store_listing *l)
{
	if (l->revision == s->m.applied.index)
		return true;
	return l->revision + 1 >= store_history_start(s) &&
	       !(l->caller.is_limited && l->revision < s->zones->replaced_at) &&
	       store_history_find(s, s->m.applied.index + 1) -
	                       store_history_find(s, l->revision + 1) <=
	               EVENTS_BEHIND_MAX;
}

void store_listings_trim(struct store *s)
{
	struct store_listing *l, *next;

	if (s->m.applied.index % TRIM_PERIOD != 0)
		return;
	DL_FOREACH_SAFE (s->listings, l, next)
		if (!can_catch_up(s, l))
			drop_listing(s, l);
}

void store_listings_free(struct store *s)
{
	while (s->listings != NULL)
		drop_listing(s, s->listings);
}

/* ---- filling a listing ---- */

static void fill_node(struct key_node *n, const struct store_found *f)
{
	n->ino = f->ino;
	n->since = f->since;
	n->spelling = (uint8_t)f->spelling;
}

static void add_listing(struct store *s, const struct store_search *q,
                        const struct etcd_range *range, struct fs_caller caller)
{
	struct store_listing *l;
	SCOPED(buf_free) struct buf text = {0};

	if (q->paths.len + q->keys.n * mem_cost(sizeof(struct key_node)) > LISTINGS_BYTES_MAX)
		return;
	l = mem_alloc(sizeof(*l));
	*l = (struct store_listing){*range, .caller = caller, .revision = s->m.applied.index};
	buf_put(&l->bounds, range->key.p, range->key.len);
	buf_put(&l->bounds, range->end.p, range->end.len);
	l->range.key.p = (const char *)l->bounds.data;
	l->range.end.p = l->range.key.p + range->key.len;
	for (size_t i = 0; i < q->keys.n; i++) {
		const struct store_found *f = &q->keys.at[i];

		fill_node(key_tree_add(&l->keys, show_key(&text, store_found_path(q, f), f->shown)),
		          f);
	}
	keep_listing(s, l);
}

/* After a search for a few keys in a large directory, cache the keys of a wider range, because the next request is
 * probably for another part of this directory. Returns false if that would cost too much. */
static bool add_wider_listing(struct store *s, const struct etcd_range *range,
                              struct fs_caller caller, uint64_t cost)
{
	struct store_search q = {.budget = MIN(cost * WIDER_COST_FACTOR, s->limits.read_budget),
	                         .view = store_view_of(s, caller)};
	SCOPED(buf_free) struct buf end = {0};
	const struct etcd_range wider = widen_range(range, &end);
	const bool is_found = range_covers(&wider, range) && store_search_range(s, &q, &wider) == 0;

	if (is_found)
		add_listing(s, &q, &wider, caller);
	store_search_free(&q);
	return is_found;
}

/* Update a cached listing for one put or delete event. Returns false if the event marks a gap in the watch backlog. An
 * event does not contain the key's inode number, which a rename may have changed. So the key gets the inode number 0,
 * and copy_key() looks up the real number when a page needs it. */
static bool apply_event(struct store_listing *l, const struct history_event *e, struct buf *text)
{
	struct fs_str key;

	if (e->kind == HISTORY_GAP)
		return false;
	key = show_key(text, e->key.path,
	               etcd_range_shows(&l->range, e->key.path, e->key.spelling));
	if (e->kind == HISTORY_PUT)
		key_tree_add(&l->keys, key)->ino = 0;
	else
		key_tree_remove(&l->keys, key);
	return true;
}

/* Bring a cached listing up to date with the recent key changes in the watch backlog. Returns false if some changes are
 * missing there; the listing is then useless. */
static bool catch_up(struct store *s, struct store_listing *l)
{
	const struct access_view *view = store_view_of(s, l->caller);
	bool is_right = can_catch_up(s, l);
	struct history_event e;
	SCOPED(buf_free) struct buf text = {0};

	if (!is_right || l->revision == s->m.applied.index)
		return is_right;
	for (uint64_t i = store_history_find(s, l->revision + 1);
	     is_right && store_history_get(s, i, &e); i++)
		is_right = store_history_sight(s, &e, &l->range, view) == HISTORY_UNRELATED ||
		           apply_event(l, &e, &text);
	l->revision = s->m.applied.index;
	return is_right;
}

/* ---- searching ---- */

/* The identity under which the listing of `range` is cached for `caller`. All callers that may read the whole range
 * share one listing; any other caller gets its own. */
static struct fs_caller owner_of_listing(struct store *s, const struct etcd_range *range,
                                         struct fs_caller caller)
{
	if (access_level_of_range(store_view_of(s, caller), range) >= ACCESS_READ)
		return (struct fs_caller){0};
	return caller;
}

/* Find a cached listing that contains `range`, take it out of the cache, and bring it up to date. Returns NULL if there
 * is none. */
static struct store_listing *take_listing(struct store *s, const struct etcd_range *range,
                                          struct fs_caller owner)
{
	struct store_listing *l, *next;

	DL_FOREACH_SAFE (s->listings, l, next) {
		if (!serves(l, range, owner))
			continue;
		if (catch_up(s, l)) {
			DL_DELETE(s->listings, l);
			return l;
		}
		drop_listing(s, l);
	}
	return NULL;
}

/* Append the cached key `n` to the results in q->keys. Returns -ENOENT if the key no longer exists in the store. */
static int copy_key(struct store *s, const struct store_listing *l, struct key_node *n,
                    struct store_search *q, struct store_search *lookup)
{
	const struct fs_str key = key_node_key(n);

	if (n->ino == 0) {
		const struct etcd_range one = {.key = key, .dialect = l->range.dialect};

		if (store_search_range(s, lookup, &one) != 0 || lookup->keys.n == 0)
			return -ENOENT;
		fill_node(n, &lookup->keys.at[0]);
	}
	store_search_add_key(q, etcd_path_of(key),
	                     (struct store_found){n->ino, n->since, .spelling = n->spelling,
	                                          .shown = etcd_spelling_of(key)});
	return store_search_spend(q, key.len / KEY_BYTES_PER_COST);
}

static int copy_window(struct store *s, const struct store_listing *l, struct store_search *q,
                       const struct etcd_range *range, struct store_window window, uint64_t *count)
{
	const size_t first = key_tree_count_before(&l->keys, range->key);
	const size_t end = etcd_range_is_endless(range)
	                           ? key_tree_count(&l->keys)
	                           : MAX(first, key_tree_count_before(&l->keys, range->end));
	const size_t n = MIN(window.n, end - first), from = window.is_at_end ? end - n : first;
	struct store_search lookup = {.budget = UINT64_MAX};
	int rc = store_search_spend(q, n);

	*count = end - first;
	store_search_clear(q);
	for (size_t i = from; rc == 0 && i < from + n; i++)
		rc = copy_key(s, l, key_tree_at(&l->keys, i), q, &lookup);
	store_search_free(&lookup);
	return rc;
}

/* Search the range, and keep the result as a listing if the search was expensive, and the read returns only some of the
 * keys or only their number. A small range in a large directory gets a listing of the whole directory. */
static int search_and_keep(struct store *s, struct store_search *q, const struct etcd_range *range,
                           struct fs_caller owner, struct store_window window)
{
	const uint64_t budget = q->budget;
	const int rc = store_search_range(s, q, range);
	const uint64_t cost = budget - q->budget;
	const bool is_wasteful = cost / WASTEFUL_COST > q->keys.n;

	if (rc != 0)
		return rc;
	if (window.n > 0)
		store_search_sort(q);
	if (cost >= COST_TO_KEEP && (window.n < q->keys.n || is_wasteful) &&
	    !(is_wasteful && add_wider_listing(s, range, owner, cost)))
		add_listing(s, q, range, owner);
	return store_status(s);
}

int store_listings_search(struct store *s, struct store_search *q, const struct etcd_range *range,
                          struct store_window window, uint64_t *count)
{
	const struct fs_caller owner = owner_of_listing(s, range, s->origin.caller);
	struct store_listing *l = take_listing(s, range, owner);
	int rc;

	if (l != NULL) {
		rc = copy_window(s, l, q, range, window, count);
		if (rc != -ENOENT) {
			keep_listing(s, l);
			return rc;
		}
		/* The cached listing has a key that no longer exists, so it missed a change. Discard it and search the
		 * store. */
		free_listing(l);
	}
	rc = search_and_keep(s, q, range, owner, window);
	*count = q->keys.n;
	return rc;
}

/* ---- lending listings to read-only views of the store ---- */

void store_reader_borrow_listings(struct store *reader, struct store *s, struct fs_caller caller,
                                  const struct fs_op *op)
{
	struct reader steps = reader_of(op->etcd.steps, op->etcd.steps_len);
	struct store_listing *l;
	struct etcd_step step;

	for (uint32_t i = 0; i < ETCD_STEPS_MAX && etcd_step_next(&steps, &step); i++)
		if (step.kind == ETCD_RANGE &&
		    (l = take_listing(s, &step.range, owner_of_listing(s, &step.range, caller))) !=
		            NULL)
			keep_listing(reader, l);
}

void store_reader_return_listings(struct store *reader, struct store *s)
{
	while (reader->listings != NULL) {
		/* Begin with the least recently used listing, to keep their order in the cache. */
		struct store_listing *l = reader->listings->prev;

		DL_DELETE(reader->listings, l);
		keep_listing(s, l);
	}
}
