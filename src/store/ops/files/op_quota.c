/* The operations QUOTA_SET and QUOTA_LIST. Setting or removing the quota of a directory changes every
 * inode below it: see inodes/quota.c. */
#include "../common/op_fn.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../inodes/inode.h"
#include "../../inodes/quota.h"
#include "../../inodes/zones.h"
#include "../../keys/path.h"
#include "../../lifetime/load.h"
#include "../../names/dir_paths.h"
#include "../../names/names.h"
#include "../common/subtree.h"

/* ---- giving a directory a quota, and removing the quota ---- */

static int move_members(struct store *s, const struct store_subtree *all, uint32_t from,
                        uint32_t to)
{
	struct store_inode n;
	int64_t bytes = 0;

	for (size_t i = 0; i < all->n; i++) {
		if (store_subtree_load(s, all, i, &n) != 0)
			return STORE_FAILED;
		bytes += S_ISREG(n.attr.mode) ? (int64_t)n.attr.size : 0;
		n.quota = to;
		store_inode_save_quietly(s, &n);
	}
	store_quota_count(s, from, -(int64_t)all->n, -bytes);
	store_quota_count(s, to, (int64_t)all->n, bytes);
	return 0;
}

/* Returns the lowest unused quota number, or 0 if all numbers are in use. */
static uint32_t find_free_id(const struct store *s)
{
	for (uint32_t id = 1; id <= STORE_QUOTAS_MAX; id++)
		if (!store_quota_exists(s, id))
			return id;
	return 0;
}

static int make_tree(struct store *s, uint64_t top, uint32_t *id)
{
	struct store_subtree all = {0};
	int rc;

	*id = find_free_id(s);
	rc = *id == 0 ? -EUSERS : store_subtree_find(s, top, &all);
	if (rc == 0)
		rc = store_subtree_check(s, &all);
	if (rc == 0) {
		s->quotas->at[*id].root = top;
		rc = move_members(s, &all, 0, *id);
	}
	store_subtree_free(&all);
	return rc;
}

/* Remove the quota `id` of a directory tree, and clear the quota number in all inodes of the tree. This is impossible
 * if the tree has too many inodes for one log entry, or if removed inodes are still charged to the quota. The quota
 * then continues to exist, but has no limits. */
static int unmake_tree(struct store *s, uint32_t id)
{
	struct record_quota *q = &s->quotas->at[id];
	struct store_subtree all = {0};
	int rc =
	        q->inodes <= STORE_QUOTA_TAGGED_MAX ? store_subtree_find(s, q->root, &all) : -E2BIG;

	if (rc == 0 && all.n == q->inodes) {
		q->root = 0;
		rc = move_members(s, &all, id, 0);
	}
	store_subtree_free(&all);
	return rc == -E2BIG ? 0 : rc;
}

/* ---- operations ---- */

static int set_for_tree(struct store *s, const struct store_inode *dir, bool remove, uint32_t *id)
{
	*id = dir->quota;
	if (*id != 0 && s->quotas->at[*id].root != dir->attr.ino)
		return -EBUSY; /* quotas cannot be nested */
	if (remove)
		return *id != 0 ? unmake_tree(s, *id) : 0;
	return *id != 0 ? 0 : make_tree(s, dir->attr.ino, id);
}

int store_op_quota_set(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	bool remove = op->quota.bytes_max == 0 && op->quota.inodes_max == 0;
	struct store_inode dir;
	uint32_t id = 0;
	int rc = store_path_load_any(s, op->quota.path, &dir);

	if (rc == 0 && !S_ISDIR(dir.attr.mode))
		rc = -ENOTDIR;
	if (rc == 0 && dir.attr.ino != FS_ROOT_INO)
		rc = set_for_tree(s, &dir, remove, &id);
	if (rc != 0)
		return rc;
	if (dir.attr.ino == FS_ROOT_INO)
		s->quotas->at[0].root = FS_ROOT_INO;
	if (dir.attr.ino == FS_ROOT_INO || id != 0) {
		s->quotas->at[id].bytes_max = op->quota.bytes_max;
		s->quotas->at[id].inodes_max = op->quota.inodes_max;
		store_quota_save(s, id);
	}
	return store_result_attr(res, &dir);
}

int store_op_quota_list(struct store *s, const struct fs_op *, struct fs_result *)
{
	struct store_full_path path;
	struct store_inode top;

	for (uint32_t id = 0; id <= STORE_QUOTAS_MAX && s->fail.code == 0; id++) {
		const struct record_quota *q = &s->quotas->at[id];
		struct fs_quota out = {q->bytes_max, q->inodes_max, q->bytes, q->inodes, {0}};

		if ((q->bytes_max == 0 && q->inodes_max == 0) ||
		    store_inode_load(s, q->root, STORE_FAILED, &top) != 0 ||
		    !store_inode_path(s, &top, &path) ||
		    access_level_of_path(s->view, path.text) < ACCESS_PASS)
			continue;
		if (id == 0) {
			out.bytes = s->m.counts.bytes;
			out.inodes = s->m.counts.inodes;
		}
		out.path = path.text;
		fs_quota_put(&s->out, &out);
	}
	return store_status(s);
}
