/* The step DELETE of etcd's API. */
#include "etcd_steps.h"

#include <errno.h>
#include <sys/param.h>
#include "../../../model/key_table.h"
#include "../../keys/removal.h"
#include "../../lifetime/load.h"
#include "../../names/prefetch.h"
#include "../files/op_path.h"
#include "../common/permit.h"

static int delete_path(struct store *s, struct fs_str path)
{
	struct fs_result res;

	return store_op_delete(s, &(struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = path},
	                       &res);
}

static void prefetch_keys(struct store *s, const struct store_found_list *keys, size_t first)
{
	uint64_t inos[STORE_PREFETCH_MAX];
	size_t n = 0;

	for (; n < STORE_PREFETCH_MAX && first + n < keys->n; n++)
		inos[n] = keys->at[first + n].ino;
	store_prefetch_inodes(s, inos, n, true);
}

static void read_keys_ahead(struct store *s, const struct store_found_list *keys)
{
	uint64_t lowest = UINT64_MAX, highest = 0;

	for (size_t i = 0; i < keys->n; i++) {
		lowest = keys->at[i].ino < lowest ? keys->at[i].ino : lowest;
		highest = keys->at[i].ino > highest ? keys->at[i].ino : highest;
	}
	store_read_ahead_inodes(s, lowest, highest, keys->n);
}

static int delete_found_keys(struct store *s, const struct store_search *q)
{
	char in_table[KEY_TABLE_PATH_BYTES_MAX];
	struct fs_op op = {.kind = FS_OP_DELETE};
	struct store_removal r = {0};
	struct fs_result res;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < q->keys.n; i++) {
		if (i % STORE_PREFETCH_MAX == 0)
			prefetch_keys(s, &q->keys, i);
		op.path = store_found_path(q, &q->keys.at[i]);
		if (q->keys.at[i].in_table)
			op.path = key_table_path(op.path, q->keys.at[i].spelling, in_table);
		rc = store_delete_key(s, &r, &op, NULL, &res);
	}
	store_removal_end(s, &r);
	return rc;
}

/* Whether the last search has found a whole tree that would vanish together with its keys. */
static bool found_vanishing_tree(struct store *s, const struct store_search *q)
{
	struct store_inode dir;

	for (size_t i = 0; i < q->dirs.n; i++)
		if (store_inode_load(s, q->dirs.at[i].ino, STORE_FAILED, &dir) != 0 ||
		    !store_dir_vanishes(s, &dir))
			return false;
	return !q->has_others;
}

int store_remove_keyless_tree(struct store *s, struct store_search *q, uint64_t ino,
                              struct fs_str path)
{
	if (store_search_dir(s, q, ino, path, 0) != 0 || q->keys.n > 0 ||
	    !found_vanishing_tree(s, q))
		return -EISDIR;
	return delete_path(s, path);
}

/* The rights for a range are those for its directories. They do not cover every key: `a//b/c` is not
 * in the directory `a/b`, and a range of JSON can include keys of the other spelling. */
static int check_rights(struct store *s, const struct store_search *q)
{
	for (size_t i = 0; q->view != NULL && i < q->keys.n; i++) {
		struct fs_str path = store_found_path(q, &q->keys.at[i]);

		if (!etcd_is_exact(q->keys.at[i].spelling) ||
		    access_level_of_key(q->view, path) >= ACCESS_WRITE)
			continue;
		path.len = MIN(path.len, FS_PATH_BYTES_MAX);
		return store_refuse(s, (struct access_refusal){ACCESS_WRITE, .path = path},
		                    &(struct fs_result){0});
	}
	return 0;
}

/* The search finds the keys of the table last. Returns the position of the first one. */
static size_t find_table_keys(const struct store_found_list *keys)
{
	size_t first = keys->n;

	while (first > 0 && keys->at[first - 1].in_table)
		first--;
	return first;
}

static void keep_table_keys(struct store_found_list *keys)
{
	size_t n = 0;

	for (size_t i = 0; i < keys->n; i++)
		if (keys->at[i].in_table)
			keys->at[n++] = keys->at[i];
	keys->n = n;
}

int store_etcd_delete(struct store *s, struct store_request *rq, const struct etcd_step *step)
{
	struct store_search *q = &rq->search;
	int rc = store_search_range(s, q, &step->range);
	const struct etcd_result result = {q->keys.n,
	                                   .n_keys = step->prev_kv ? (uint32_t)q->keys.n : 0};
	const size_t in_tree = find_table_keys(&q->keys);
	const bool one_by_one = rq->deleted + in_tree <= ETCD_DELETED_MAX;

	if (rc != 0 || (rc = check_rights(s, q)) != 0)
		return rc;
	if (!one_by_one && (q->dirs.n == 0 || !found_vanishing_tree(s, q)))
		return -E2BIG;
	if (one_by_one || step->prev_kv) {
		store_search_sort(q);
		read_keys_ahead(s, &q->keys);
	}
	if ((rc = store_etcd_answer(s, rq, &result, true)) != 0)
		return rc;
	if (one_by_one) {
		rq->deleted += in_tree;
	} else { /* later log entries free the tree */
		rc = delete_path(s, store_found_path(q, &q->dirs.at[0]));
		keep_table_keys(&q->keys);
	}
	return rc != 0 ? rc : delete_found_keys(s, q);
}
