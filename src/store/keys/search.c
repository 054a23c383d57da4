/* Finds the keys in a range. Names are stored in the order of their hashes, so a search lists each
 * directory that can contain a key of the range, and the table of keys. A budget limits this work. The costs are the same
 * on all nodes, so all nodes refuse the same requests. */
#include "search.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/mem.h"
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

static int add_entry(struct store_search *q, const struct etcd_range *range,
                     const struct store_found *dir, const struct record_dentry *d)
{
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
	    etcd_range_overlaps(range, (struct fs_str){text, path.len + 1}))
		add_found(q, &q->dirs, f, path);
	else if (path.len > FS_PATH_BYTES_MAX || !S_ISREG(type) || !add_key(q, range, f, path))
		q->has_others = true;
	return store_search_spend(q, 1 + path.len / PATH_BYTES_PER_COST);
}

static int list_dir(struct store *s, struct store_search *q, const struct etcd_range *range,
                    struct store_found dir)
{
	const struct record_key prefix = record_prefix_of(RECORD_DENTRY, dir.ino);
	struct record_dentry d;
	struct store_walk w;
	const size_t paths_before = q->paths.len;
	int rc = store_search_spend(q, COST_OF_DIR);

	store_walk_open(s, &w, &prefix, NULL);
	while (rc == 0 && (rc = store_walk_next(s, &w)) > 0) {
		const char *bad = record_get_dentry(w.value, &d);

		if (bad != NULL)
			rc = store_fail_record(s, w.key_bytes, bad);
		else
			rc = d.ino != 0 ? add_entry(q, range, &dir, &d) : 0;
	}
	store_walk_close(&w);
	s->path_bytes += q->paths.len - paths_before;
	return rc;
}

static int list_found_dirs(struct store *s, struct store_search *q, const struct etcd_range *range)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < q->dirs.n; i++)
		rc = list_dir(s, q, range, q->dirs.at[i]);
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

struct table_search {
	struct store_search *q;
	const struct etcd_range *range;
};

static int add_table_entry(struct store *s, const struct record_dentry *d, void *table_search)
{
	const struct table_search *t = table_search;
	const struct store_found f = {d->ino, d->since, .spelling = d->spelling, .in_table = true};

	if (!add_key(t->q, t->range, f, d->key))
		return store_search_spend(t->q, 1 + d->key.len / PASSED_BYTES_PER_COST);
	s->path_bytes += d->key.len;
	return store_search_spend(t->q, 1 + d->key.len / VALUE_BYTES_PER_COST);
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
	return rc != 0 ? rc
	               : store_table_each(s, add_table_entry, &(struct table_search){q, range});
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
	return store_search_spend(q, COST_OF_INODE + value_bytes / VALUE_BYTES_PER_COST);
}

void store_search_free(struct store_search *q)
{
	free(q->keys.at);
	free(q->dirs.at);
	buf_free(&q->paths);
}
