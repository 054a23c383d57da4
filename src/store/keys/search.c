/* Finds the keys in a range. Names are stored in the order of their hashes, so a search lists each
 * directory that can contain a key of the range. A budget limits this work. The costs are the same
 * on all nodes, so all nodes refuse the same requests. */
#include "search.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/mem.h"
#include "../names/dir_paths.h"
#include "path.h"

#define COST_OF_DIR          8u
#define COST_OF_INODE        4u
#define PATH_BYTES_PER_COST  64u
#define VALUE_BYTES_PER_COST 256u

static int spend(struct store_search *q, uint64_t cost)
{
	if (cost > q->budget)
		return -E2BIG;
	q->budget -= cost;
	return 0;
}

struct fs_str store_found_path(const struct store_search *q, const struct store_found *f)
{
	return (struct fs_str){(const char *)q->paths.data + f->path_at, f->path_len};
}

static void add_found(struct store_search *q, struct store_found_list *list, uint64_t ino,
                      struct fs_str path, uint64_t since)
{
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(*list->at));
	list->at[list->n++] = (struct store_found){ino, since, (uint32_t)q->paths.len, path.len};
	buf_put(&q->paths, path.p, path.len);
	buf_put_u8(&q->paths, '/'); /* for add_entry() */
}

static int add_entry(struct store_search *q, const struct etcd_range *range,
                     const struct store_found *dir, const struct record_dentry *d)
{
	char text[FS_PATH_BYTES_MAX + FS_NAME_BYTES_MAX + 2];
	uint32_t prefix_len = dir->path_len > 0 ? dir->path_len + 1 : 0,
	         type = (uint32_t)d->type << 12;
	uint64_t since = d->since > dir->since ? d->since : dir->since;
	const struct fs_str path = {text, prefix_len + d->name.len};

	memcpy(text, store_found_path(q, dir).p, prefix_len);
	memcpy(text + prefix_len, d->name.p, d->name.len);
	text[path.len] = '/';
	if (access_level_of_path(q->view, path) < ACCESS_PASS)
		return spend(q, 1);
	if (path.len <= FS_PATH_BYTES_MAX && S_ISREG(type) && etcd_range_includes(range, path))
		add_found(q, &q->keys, d->ino, path, since);
	else if (path.len < FS_PATH_BYTES_MAX && S_ISDIR(type) &&
	         etcd_range_overlaps(range, (struct fs_str){text, path.len + 1}))
		add_found(q, &q->dirs, d->ino, path, since);
	else
		q->has_others = true;
	return spend(q, 1 + path.len / PATH_BYTES_PER_COST);
}

static int list_dir(struct store *s, struct store_search *q, const struct etcd_range *range,
                    struct store_found dir)
{
	const struct record_key prefix = record_prefix_of(RECORD_DENTRY, dir.ino);
	struct record_dentry d;
	struct store_walk w;
	const size_t paths_before = q->paths.len;
	int rc = spend(q, COST_OF_DIR);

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

static void clear_results(struct store_search *q)
{
	q->keys.n = q->dirs.n = q->paths.len = 0;
	q->has_others = false;
}

int store_search_dir(struct store *s, struct store_search *q, uint64_t dir, struct fs_str path,
                     uint64_t since)
{
	clear_results(q);
	add_found(q, &q->dirs, dir, path, since);
	return list_found_dirs(s, q, &(struct etcd_range){.end = FS_STR("\0")});
}

int store_search_range(struct store *s, struct store_search *q, const struct etcd_range *range)
{
	bool is_one_key = range->end.len == 0;
	struct fs_str path = is_one_key ? etcd_path_of(range->key) : etcd_range_directory(range);
	struct store_path p = {.slot = {.found = true, .ino = FS_ROOT_INO, .type = S_IFDIR}};

	clear_results(q);
	if (path.len > 0 && (path.p[0] == '/' || store_path_walk(s, path, &p) != 0))
		return store_status(s); /* no file can have this path */
	if (p.slot.found && p.slot.type == (is_one_key ? S_IFREG : S_IFDIR))
		add_found(q, is_one_key ? &q->keys : &q->dirs, p.slot.ino, path, p.since);
	return list_found_dirs(s, q, range);
}

static int compare_paths(const void *a, const void *b, void *q)
{
	return fs_str_cmp(store_found_path(q, a), store_found_path(q, b));
}

void store_search_sort(struct store_search *q)
{
	if (q->keys.n > 1)
		qsort_r(q->keys.at, q->keys.n, sizeof(*q->keys.at), compare_paths, q);
}

int store_search_spend_on_key(struct store_search *q, uint64_t value_bytes)
{
	return spend(q, COST_OF_INODE + value_bytes / VALUE_BYTES_PER_COST);
}

void store_search_free(struct store_search *q)
{
	free(q->keys.at);
	free(q->dirs.at);
	buf_free(&q->paths);
}
