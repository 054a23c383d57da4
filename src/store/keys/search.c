/* Finds the keys in a range, in each directory that can contain one, and in the table of keys. Of a
 * sorted directory (../names/sorted.h), a search reads only the names in the range. It lists any other
 * directory completely. A budget limits this work. The costs are the same on all nodes, so all nodes
 * refuse the same requests. */
#include "search.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include "../../base/mem.h"
#include "../lifetime/load.h"
#include "../names/sorted.h"
#include "../names/table_lookup.h"
#include "path.h"

#define COST_OF_DIR           8u
#define COST_OF_INODE         4u
#define PATH_BYTES_PER_COST   64u
#define VALUE_BYTES_PER_COST  256u
#define PASSED_BYTES_PER_COST 1024u /* of a key in the table that is not in the range */

int store_search_spend(struct store_search *q, uint64_t cost)
{
	if (cost > q->budget)
		return -E2BIG;
	q->budget -= cost;
	return 0;
}

/* Charge the budget for `names`. The allowance pays for `more` work, and the budget only for the rest of it. */
static int spend_on_names(struct store_search *q, uint64_t names, uint64_t more)
{
	const uint64_t allowed = MIN(more, q->allowance);

	if (store_search_spend(q, names + more - allowed) != 0)
		return -E2BIG;
	q->allowance -= allowed;
	return 0;
}

struct fs_str store_found_path(const struct store_search *q, const struct store_found *f)
{
	if (f->old != NULL)
		return f->old->key.path;
	return (struct fs_str){(const char *)q->paths.data + f->path_at, f->path_len};
}

struct store_key_name store_found_name(const struct store_search *q, const struct store_found *f)
{
	return (struct store_key_name){store_found_path(q, f), f->since, f->spelling};
}

static void add_found(struct store_search *q, struct store_found_list *list, struct store_found f,
                      struct fs_str path)
{
	f.path_at = (uint32_t)q->paths.len;
	f.path_len = path.len;
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(*list->at));
	list->at[list->n++] = f;
	buf_put(&q->paths, path.p, path.len);
	buf_put_u8(&q->paths, '/'); /* for add_entry() */
}

void store_search_add_key(struct store_search *q, struct fs_str path, struct store_found f)
{
	add_found(q, &q->keys, f, path);
}

/* Add a file, if the range includes it. */
static bool add_key(struct store_search *q, const struct etcd_range *range, struct store_found f,
                    struct fs_str path)
{
	f.shown = etcd_range_shows(range, path, f.spelling);
	if (f.shown == ETCD_NO_KEY ||
	    (f.in_table && access_level_of_key(q->view, path) < ACCESS_READ))
		return false;
	add_found(q, &q->keys, f, path);
	return true;
}

/* The search in one directory, or in the table of keys. */
struct dir_search {
	struct store_search *q;
	const struct etcd_range *range;
	struct store_found dir;
	uint64_t names; /* read from its trie */
};

static int add_entry(struct store *, const struct record_dentry *d, void *dir_search)
{
	const struct dir_search *ds = dir_search;
	const struct store_found *dir = &ds->dir;
	struct store_search *q = ds->q;
	char text[FS_PATH_BYTES_MAX + FS_NAME_BYTES_MAX + 2];
	uint32_t prefix_len = dir->path_len > 0 ? dir->path_len + 1 : 0,
	         type = (uint32_t)d->type << 12;
	const struct store_found f = {d->ino, d->since > dir->since ? d->since : dir->since,
	                              .spelling = d->spelling};
	const struct fs_str path = {text, prefix_len + d->name.len};

	memcpy(text, store_found_path(q, dir).p, prefix_len);
	memcpy(text + prefix_len, d->name.p, d->name.len);
	text[path.len] = '/';
	if (access_level_of_path(q->view, path) < ACCESS_PASS ||
	    key_table_is_name(dir->ino, d->name))
		return store_search_spend(q, 1);
	if (path.len < FS_PATH_BYTES_MAX && S_ISDIR(type) &&
	    etcd_range_overlaps(ds->range, (struct fs_str){text, path.len + 1}))
		add_found(q, &q->dirs, f, path);
	else if (path.len > FS_PATH_BYTES_MAX || !S_ISREG(type) || !add_key(q, ds->range, f, path))
		q->has_others = true;
	return spend_on_names(q, 1, path.len / PATH_BYTES_PER_COST);
}

static int add_sorted_entry(struct store *s, const struct record_dentry *e, void *dir_search)
{
	struct dir_search *ds = dir_search;
	struct record_dentry d = *e;

	d.name.len -= S_ISDIR((uint32_t)e->type << 12); /* the slash */
	if (d.name.len > FS_NAME_BYTES_MAX)
		return store_fail(s, RFS_ECORRUPT, "a sorted name in directory %llu is too long",
		                  (unsigned long long)ds->dir.ino);
	ds->names++;
	return add_entry(s, &d, ds);
}

/* Whether the bound of a range is a key below the directory `dir`. *rest is what follows its path. */
static bool is_in_dir(struct fs_str bound, enum etcd_spelling spelling, struct fs_str dir,
                      struct fs_str *rest)
{
	*rest = etcd_path_of(bound);
	return etcd_spelling_of(bound) == spelling &&
	       (dir.len == 0 || store_key_is_below(*rest, dir, rest));
}

/* The names of a directory that can be in a range, or above one of its keys. The range overlaps the
 * directory. If it can have keys of both spellings, the span has all names. */
static struct trie_span span_in_dir(const struct etcd_range *range, struct fs_str dir)
{
	const bool is_endless = etcd_range_is_endless(range);
	const enum etcd_spelling spelling = is_endless && fs_str_cmp(range->key, FS_STR("0")) >= 0
	                                            ? ETCD_BARE
	                                            : etcd_range_spelling(&(struct etcd_range){
	                                                      range->key, range->end, ETCD_EXACT});
	struct trie_span span;
	const char *slash;

	span.is_endless = !is_in_dir(range->end, spelling, dir, &span.to) || is_endless;
	if (!is_in_dir(range->key, spelling, dir, &span.from))
		span.from.len = 0;
	if (span.from.len > 0 && (slash = memchr(span.from.p, '/', span.from.len)) != NULL)
		span.from.len = (uint32_t)(slash - span.from.p) + 1;
	return span;
}

/* Call this before listing a directory that should be sorted. -E2BIG: the budget cannot suffice, or
 * the change must wait. Listing in the meantime would slow down the log entries that sort. */
static int meet_unsorted(struct store *s, struct store_search *q, const struct store_inode *dir)
{
	const bool waits = q->can_wait && dir->entries >= s->limits.sort_from &&
	                   store_sorted_has_begun(s, dir->attr.ino);

	q->unsorted = dir->attr.ino;
	return waits || dir->entries > q->budget ? -E2BIG : 0;
}

static int search_names(struct store *s, struct dir_search *ds)
{
	struct store_search *q = ds->q;
	const struct trie_span span = span_in_dir(ds->range, store_found_path(q, &ds->dir));
	struct store_inode dir;
	int rc;

	if (span.from.len == 0 && span.is_endless)
		return store_dir_each(s, ds->dir.ino, add_entry, ds);
	if (store_inode_load(s, ds->dir.ino, STORE_FAILED, &dir) != 0)
		return STORE_FAILED;
	if (dir.entries < s->limits.sort_from)
		return store_dir_each(s, ds->dir.ino, add_entry, ds);
	if (!store_sorted_is_ready(s, ds->dir.ino))
		return (rc = meet_unsorted(s, q, &dir)) != 0
		               ? rc
		               : store_dir_each(s, ds->dir.ino, add_entry, ds);
	rc = store_trie_each(s, ds->dir.ino, span, add_sorted_entry, ds);
	q->has_others |= ds->names < dir.entries;
	return rc;
}

static int list_found_dirs(struct store *s, struct store_search *q, const struct etcd_range *range)
{
	const size_t paths_before = q->paths.len;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < q->dirs.n; i++)
		if ((rc = spend_on_names(q, 0, COST_OF_DIR)) == 0)
			rc = search_names(s, &(struct dir_search){q, range, .dir = q->dirs.at[i]});
	s->path_bytes += q->paths.len - paths_before;
	return rc;
}

void store_search_clear(struct store_search *q)
{
	q->keys.n = q->dirs.n = q->paths.len = 0;
	q->has_others = false;
}

int store_search_dir(struct store *s, struct store_search *q, uint64_t dir, struct fs_str path,
                     uint64_t since)
{
	store_search_clear(q);
	add_found(q, &q->dirs, (struct store_found){dir, .since = since}, path);
	return list_found_dirs(s, q, &(struct etcd_range){.end = FS_STR("\0")});
}

static int add_table_entry(struct store *s, const struct record_dentry *d, void *dir_search)
{
	const struct dir_search *t = dir_search;
	const struct store_found f = {d->ino, d->since, .spelling = d->spelling, .in_table = true};

	if (!add_key(t->q, t->range, f, d->key))
		return store_search_spend(t->q, 1 + d->key.len / PASSED_BYTES_PER_COST);
	s->path_bytes += d->key.len;
	return store_search_spend(t->q, 1 + d->key.len / VALUE_BYTES_PER_COST);
}

static int search_table(struct store *s, struct store_search *q, const struct etcd_range *range)
{
	const struct trie_span span = {range->key, range->end, etcd_range_is_endless(range)};
	const uint64_t ino = store_paths_table(s);
	struct store_inode table;

	if (ino != 0 && !store_sorted_is_ready(s, ino)) {
		if (store_inode_load(s, ino, STORE_FAILED, &table) != 0)
			return STORE_FAILED;
		if (meet_unsorted(s, q, &table) != 0)
			return -E2BIG;
	}
	return store_table_each(s, span, add_table_entry, &(struct dir_search){q, .range = range});
}

static int find_one_key(struct store *s, struct store_search *q, const struct etcd_range *range)
{
	char name[FS_NAME_BYTES_MAX];
	struct store_path p;

	if (store_key_find(s, range->key, name, &p) == 1)
		(void)add_key(q, range,
		              (struct store_found){p.slot.ino, p.since, .spelling = p.slot.spelling,
		                                   .in_table = p.slot.in_table},
		              etcd_path_of(range->key));
	return store_status(s);
}

int store_search_range(struct store *s, struct store_search *q, const struct etcd_range *range)
{
	struct store_path p = {.slot = {.found = true, .ino = FS_ROOT_INO, .type = S_IFDIR}};
	struct fs_str top;
	int rc;

	store_search_clear(q);
	if (range->end.len == 0)
		return find_one_key(s, q, range);
	top = etcd_range_directory(range);
	if ((top.len == 0 || (top.p[0] != '/' && store_tree_walk(s, top, &p) == 0)) &&
	    S_ISDIR(p.slot.type))
		add_found(q, &q->dirs, (struct store_found){p.slot.ino, .since = p.since}, top);
	rc = list_found_dirs(s, q, range);
	return rc != 0 ? rc : search_table(s, q, range);
}

static int compare_shown(const void *left, const void *right, void *q)
{
	const struct store_found *a = left, *b = right;

	return etcd_shown_cmp(store_found_path(q, a), a->shown, store_found_path(q, b), b->shown);
}

void store_search_sort(struct store_search *q)
{
	if (q->keys.n > 1)
		qsort_r(q->keys.at, q->keys.n, sizeof(*q->keys.at), compare_shown, q);
}

int store_search_spend_on_key(struct store_search *q, uint64_t value_bytes)
{
	return spend_on_names(q, 0, COST_OF_INODE + value_bytes / VALUE_BYTES_PER_COST);
}

void store_search_free(struct store_search *q)
{
	free(q->keys.at);
	free(q->dirs.at);
	buf_free(&q->paths);
}
