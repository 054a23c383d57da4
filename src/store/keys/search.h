/* Find the keys in a range. */
#ifndef RFS_STORE_KEYS_SEARCH_H
#define RFS_STORE_KEYS_SEARCH_H

#include "../../model/access_view.h"
#include "../names/dentry.h"

/* A key that has changed after a past revision (rewind.h). Its strings point into the watch backlog. */
struct store_old_state {
	/* The key as it was at the past revision. Its version is 0 if it did not exist then. */
	struct etcd_key key;
	enum etcd_spelling shown;
	bool lacks_value;
	bool exists_now;
};

struct store_found {
	/* The file's inode number, and the log index since which its path has existed. */
	uint64_t ino, since;
	uint32_t path_at, path_len; /* offset and length of the path in store_search.paths */
	/* Whether the file is the key `a`, the key `/a` or both, as stored with its name. */
	enum etcd_spelling spelling;
	/* Whether the reply to this request shows the key with a leading slash. */
	enum etcd_spelling shown;
	bool in_table;
	/* If this is not NULL, the key was read at an old revision. Its state is then in *old, and `ino` and the path
	 * are not set. */
	const struct store_old_state *old;
};

struct store_found_list {
	struct store_found *at;
	size_t n, cap;
};

/* The state and results of a key search. The caller zeroes it and sets `budget` and `view`. Each search replaces the
 * results of the previous one. */
struct store_search {
	uint64_t budget; /* the work that is still allowed; reading one short name costs 1 */
	const struct access_view *view; /* find only what this caller may read; NULL: everything */
	/* The keys that were found, and all directories that the search has listed. */
	struct store_found_list keys, dirs;
	/* The search has listed a name that is neither in `keys` nor in `dirs`, for example a symbolic link or a key
	 * outside the range. */
	bool has_others;
	/* The last directory that a search had to list completely because its names have no sorted index yet; 0 if
	 * there was none. A new search does not reset this field. */
	uint64_t unsorted;
	/* The caller sets this if it can retry later. The search then fails instead of listing a large directory whose
	 * sorted index is still being built. */
	bool can_wait;
	/* The caller may set this. It pays for opening directories, for long paths and for reading keys, so that the
	 * budget limits only the number of names. When it is spent, the budget pays for that work too. */
	uint64_t allowance;
	struct buf paths;
};

/* Find the keys in a range, or all keys below a directory, in any order. Both return -E2BIG if the search needs more
 * work than q->budget allows. */
[[nodiscard]] int store_search_range(struct store *s, struct store_search *q,
                                     const struct etcd_range *range);
[[nodiscard]] int store_search_dir(struct store *s, struct store_search *q, uint64_t dir,
                                   struct fs_str path, uint64_t since);
/* Sort the found keys as the client will see them, that is, with their leading slashes if they have any. */
void store_search_sort(struct store_search *q);
/* For callers that fill in the results themselves: remove all results, or append a key with a copy of its path. */
void store_search_clear(struct store_search *q);
void store_search_add_key(struct store_search *q, struct fs_str path, struct store_found f);
struct fs_str store_found_path(const struct store_search *q, const struct store_found *f);
struct store_key_name store_found_name(const struct store_search *q, const struct store_found *f);
/* Subtract `cost` from the work that the search may still do. Returns -E2BIG if the budget is spent. */
[[nodiscard]] int store_search_spend(struct store_search *q, uint64_t cost);
/* Charge the search for reading one key with this many bytes of its value. Returns -E2BIG if the allowance and the
 * budget are spent. */
[[nodiscard]] int store_search_spend_on_key(struct store_search *q, uint64_t value_bytes);
void store_search_free(struct store_search *q);

#endif
