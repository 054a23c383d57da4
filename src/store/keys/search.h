/* Find the keys in a range. */
#ifndef RFS_STORE_KEYS_SEARCH_H
#define RFS_STORE_KEYS_SEARCH_H

#include "../../model/access_view.h"
#include "../names/dentry.h"

/* A key that has changed after a past revision (rewind.h). Its strings point into the watch backlog. */
struct store_old_state {
	struct etcd_key key; /* as it was at the revision; version 0: it did not exist */
	enum etcd_spelling shown;
	bool lacks_value;
	bool exists_now;
};

struct store_found {
	uint64_t ino, since;         /* see struct store_full_path */
	uint32_t path_at, path_len;  /* in store_search.paths */
	enum etcd_spelling spelling; /* as it is stored */
	enum etcd_spelling shown;    /* by the range: see etcd_range_shows() */
	bool in_table;
	const struct store_old_state *old; /* not NULL: this replaces the inode and the path */
};

struct store_found_list {
	struct store_found *at;
	size_t n, cap;
};

/* The caller zeroes this and sets `budget` and `view`. Each search replaces the results of the previous one. */
struct store_search {
	uint64_t budget; /* the work that is still allowed; reading one short name costs 1 */
	const struct access_view *view; /* find only what this caller may read; NULL: everything */
	struct store_found_list keys, dirs; /* `dirs`: all directories that were listed */
	/* the search saw entries other than its keys and directories, such as symlinks */
	bool has_others;
	/* The last directory that any of the searches would not have listed if it were sorted; 0: none. */
	uint64_t unsorted;
	bool can_wait; /* the caller may set this: fail while that directory is being sorted */
	struct buf paths;
};

/* Find the keys in a range, or all below a directory, in any order. -E2BIG: the budget is spent. */
int store_search_range(struct store *s, struct store_search *q, const struct etcd_range *range);
int store_search_dir(struct store *s, struct store_search *q, uint64_t dir, struct fs_str path,
                     uint64_t since);
void store_search_sort(struct store_search *q); /* sort the keys as they are shown */
/* Make results without a search: remove all of them, and append a key with a copy of its path. */
void store_search_clear(struct store_search *q);
void store_search_add_key(struct store_search *q, struct fs_str path, struct store_found f);
struct fs_str store_found_path(const struct store_search *q, const struct store_found *f);
struct store_key_name store_found_name(const struct store_search *q, const struct store_found *f);
int store_search_spend(struct store_search *q, uint64_t cost); /* -E2BIG: the budget is spent */
/* Charge the budget for reading one key with this many bytes of its value. -E2BIG: it is spent. */
int store_search_spend_on_key(struct store_search *q, uint64_t value_bytes);
void store_search_free(struct store_search *q);

#endif
