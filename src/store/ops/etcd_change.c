/* The steps PUT and DELETE of etcd's API. */
#include "etcd_change.h"

#include <errno.h>
#include "../keys/path.h"
#include "../keys/removal.h"
#include "../lifetime/load.h"
#include "../names/dir_paths.h"
#include "../names/prefetch.h"
#include "op_path.h"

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
	struct fs_op op = {.kind = FS_OP_DELETE};
	struct store_removal r;
	struct fs_result res;
	int rc = 0;

	store_removal_begin(&r, 0);
	for (size_t i = 0; rc == 0 && i < q->keys.n; i++) {
		if (i % STORE_PREFETCH_MAX == 0)
			prefetch_keys(s, &q->keys, i);
		op.path = store_found_path(q, &q->keys.at[i]);
		rc = store_delete_key(s, &r, &op, &res);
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

/* unlink(2) does not remove the directories above a key, because `rm -r` would then fail. So a put
 * removes these directories when they are in its way. */
static int remove_keyless_tree(struct store *s, struct store_search *q, struct fs_str path)
{
	struct store_path p;
	int rc = store_path_walk(s, path, &p);

	if (rc != 0 || store_search_dir(s, q, p.slot.ino, path, 0) != 0 || q->keys.n > 0 ||
	    !found_vanishing_tree(s, q))
		return -EISDIR;
	return delete_path(s, path);
}

int store_etcd_put(struct store *s, struct store_request *rq, const struct etcd_step *step)
{
	const uint32_t mode = rq->op->etcd.mode & 0666;
	const struct fs_op op = {FS_OP_PUT, .put = {step->range.key, step->value.p, step->value.len,
	                                            mode, rq->op->etcd.uid, rq->op->etcd.gid,
	                                            .modes.dir_mode = mode | (mode & 0444) >> 2}};
	const struct store_put how = {.from_api = true,
	                              .keeps_value = step->ignore_value,
	                              .sets_owner = !step->ignore_lease,
	                              .owner = store_session_of_lease(s, step->lease)};
	struct fs_result res;
	int rc = store_search_range(s, &rq->search, &(struct etcd_range){.key = step->range.key});
	bool exists = rq->search.keys.n > 0;

	if (rc != 0)
		return rc;
	if (!exists && (step->ignore_value || step->ignore_lease))
		return -ENOENT;
	if (step->lease != 0 && how.owner == 0)
		return -ESRCH;
	rc = store_etcd_answer(s, rq, &(struct etcd_result){.n_keys = exists && step->prev_kv},
	                       true);
	if (rc == 0)
		rc = store_put_file(s, &op, &how, &res);
	if (rc == -EISDIR && remove_keyless_tree(s, &rq->search, etcd_path_of(op.put.path)) == 0)
		rc = store_put_file(s, &op, &how, &res);
	return rc;
}

int store_etcd_delete(struct store *s, struct store_request *rq, const struct etcd_step *step)
{
	struct store_search *q = &rq->search;
	int rc = store_search_range(s, q, &step->range);
	const struct etcd_result result = {q->keys.n,
	                                   .n_keys = step->prev_kv ? (uint32_t)q->keys.n : 0};
	bool one_by_one = rq->deleted + q->keys.n <= ETCD_DELETED_MAX;

	if (rc != 0)
		return rc;
	if (!one_by_one && (q->dirs.n == 0 || !found_vanishing_tree(s, q)))
		return -E2BIG;
	if (one_by_one || step->prev_kv) {
		store_search_sort(q);
		read_keys_ahead(s, &q->keys);
	}
	if ((rc = store_etcd_answer(s, rq, &result, true)) != 0)
		return rc;
	if (!one_by_one) /* later log entries free the tree */
		return delete_path(s, store_found_path(q, &q->dirs.at[0]));
	rq->deleted += q->keys.n;
	return delete_found_keys(s, q);
}
