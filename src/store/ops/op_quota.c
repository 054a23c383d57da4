/* The operations QUOTA_SET and QUOTA_LIST. Setting or removing the quota of a directory changes every
 * inode below it: see inodes/quota.c. */
#include "op_quota.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../inodes/inode.h"
#include "../inodes/quota.h"
#include "../keys/path.h"
#include "../lifetime/load.h"
#include "../names/dir_paths.h"
#include "../names/names.h"
#include "../names/prefetch.h"

/* ---- giving a directory a quota, and removing the quota ---- */

struct member {
	uint64_t ino;
	uint32_t names; /* number of names that the inode has in the directory tree */
	bool is_dir;
};

/* All inodes of a tree, in the order in which they were found. */
struct members {
	struct member *at;
	size_t n, cap;
	/* A hash table with linear probing: 1 + the position in `at`; 0: free. It is small enough for
	 * the processor's cache, which makes it several times faster than uthash. */
	uint16_t *by_ino;
};

#define MEMBER_SLOT_BITS 17u
_Static_assert(STORE_QUOTA_TAGGED_MAX < UINT16_MAX, "a position fits into a slot");

static void free_members(struct members *all)
{
	free(all->at);
	free(all->by_ino);
}

static int add_member(struct members *all, uint64_t ino, bool is_dir)
{
	size_t slot = XXH3_64bits(&ino, sizeof(ino)) >> (64 - MEMBER_SLOT_BITS);

	while (all->by_ino[slot] != 0 && all->at[all->by_ino[slot] - 1].ino != ino)
		slot = (slot + 1) % (1u << MEMBER_SLOT_BITS);
	if (all->by_ino[slot] == 0) {
		if (all->n == STORE_QUOTA_TAGGED_MAX)
			return -E2BIG;
		all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
		all->at[all->n++] = (struct member){ino, 0, is_dir};
		all->by_ino[slot] = (uint16_t)all->n;
	}
	all->at[all->by_ino[slot] - 1].names++;
	return 0;
}

/* Read the inode of member `i`. The members must be read in their order. */
static int load_member(struct store *s, const struct members *all, size_t i, struct store_inode *n)
{
	uint64_t inos[STORE_PREFETCH_MAX];
	size_t count = 0;

	if (i % STORE_PREFETCH_MAX == 0) {
		for (; count < STORE_PREFETCH_MAX && i + count < all->n; count++)
			inos[count] = all->at[i + count].ino;
		store_prefetch_inodes(s, inos, count, false);
	}
	return store_inode_load(s, all->at[i].ino, STORE_FAILED, n);
}

static int add_names(struct store *s, struct members *all, uint64_t dir)
{
	struct record_key prefix = record_prefix_of(RECORD_DENTRY, dir);
	struct record_dentry d;
	struct store_walk w;
	const char *bad;
	int rc = 0;

	store_walk_open(s, &w, &prefix, NULL);
	while (rc == 0 && (rc = store_walk_next(s, &w)) > 0) {
		bad = record_get_dentry(w.value, &d);
		if (bad != NULL)
			rc = store_fail_record(s, w.key_bytes, bad);
		else
			rc = d.ino != 0 ? add_member(all, d.ino, S_ISDIR((uint32_t)d.type << 12))
			                : 0;
	}
	store_walk_close(&w);
	return rc;
}

/* The top directory does not count, because it may be much older than the others. */
static void read_members_ahead(struct store *s, const struct members *all)
{
	uint64_t lowest = UINT64_MAX, highest = 0;

	for (size_t i = 1; i < all->n; i++) {
		lowest = all->at[i].ino < lowest ? all->at[i].ino : lowest;
		highest = all->at[i].ino > highest ? all->at[i].ino : highest;
	}
	store_read_ahead_inodes(s, lowest, highest, all->n - 1);
}

/* -E2BIG: the tree has too many inodes. The numbers of links tell how many directories are still to
 * be found, so most trees with too many directories are refused before these are listed. */
static int find_members(struct store *s, uint64_t top, struct members *all)
{
	struct store_inode dir;
	uint64_t dirs = 1;
	int rc;

	all->by_ino = mem_calloc(1u << MEMBER_SLOT_BITS, sizeof(*all->by_ino));
	rc = add_member(all, top, true);
	/* add_names() appends the inodes that it finds, so this loop reaches them too */
	for (size_t i = 0; i < all->n && rc == 0; i++) {
		if (!all->at[i].is_dir)
			continue;
		if (store_inode_load(s, all->at[i].ino, STORE_FAILED, &dir) != 0)
			return STORE_FAILED;
		dirs += dir.attr.nlink - 2;
		if (dirs > STORE_QUOTA_TAGGED_MAX)
			return -E2BIG;
		if (dir.entries > 0)
			rc = add_names(s, all, dir.attr.ino);
	}
	if (rc == 0)
		read_members_ahead(s, all);
	return rc;
}

/* Check whether all inodes of a directory tree can get a quota. -EBUSY: an inode has one already;
 * -EXDEV: an inode has a name outside the tree. */
static int check_members(struct store *s, const struct members *all)
{
	struct store_inode n;

	for (size_t i = 0; i < all->n; i++) {
		if (load_member(s, all, i, &n) != 0)
			return STORE_FAILED;
		if (n.quota != 0)
			return -EBUSY;
		if (!all->at[i].is_dir && n.attr.nlink != all->at[i].names)
			return -EXDEV;
	}
	return 0;
}

static int move_members(struct store *s, const struct members *all, uint32_t from, uint32_t to)
{
	struct store_inode n;
	int64_t bytes = 0;

	for (size_t i = 0; i < all->n; i++) {
		if (load_member(s, all, i, &n) != 0)
			return STORE_FAILED;
		bytes += S_ISREG(n.attr.mode) ? (int64_t)n.attr.size : 0;
		n.quota = to;
		store_inode_save(s, &n);
	}
	store_quota_count(s, from, -(int64_t)all->n, -bytes);
	store_quota_count(s, to, (int64_t)all->n, bytes);
	return 0;
}

/* The lowest unused number for a new quota; 0: all are in use. */
static uint32_t find_free_id(const struct store *s)
{
	for (uint32_t id = 1; id <= STORE_QUOTAS_MAX; id++)
		if (!store_quota_exists(s, id))
			return id;
	return 0;
}

static int make_tree(struct store *s, uint64_t top, uint32_t *id)
{
	struct members all = {0};
	int rc;

	*id = find_free_id(s);
	rc = *id == 0 ? -EUSERS : find_members(s, top, &all);
	if (rc == 0)
		rc = check_members(s, &all);
	if (rc == 0) {
		s->quotas->at[*id].root = top;
		rc = move_members(s, &all, 0, *id);
	}
	free_members(&all);
	return rc;
}

/* Remove the quota of a tree. It remains, but without limits, if the tree has too many inodes for
 * one command, or if some of its inodes were removed but are not freed yet. */
static int unmake_tree(struct store *s, uint32_t id)
{
	struct record_quota *q = &s->quotas->at[id];
	struct members all = {0};
	int rc = q->inodes <= STORE_QUOTA_TAGGED_MAX ? find_members(s, q->root, &all) : -E2BIG;

	if (rc == 0 && all.n == q->inodes) {
		q->root = 0;
		rc = move_members(s, &all, id, 0);
	}
	free_members(&all);
	return rc == -E2BIG ? 0 : rc;
}

/* ---- operations ---- */

static int set_for_tree(struct store *s, const struct store_inode *dir, bool remove, uint32_t *id)
{
	*id = dir->quota;
	if (*id != 0 && s->quotas->at[*id].root != dir->attr.ino)
		return -EBUSY; /* trees with a quota cannot contain each other */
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

/* Get the path of the directory `ino`. Returns false if it is removed, or its path is too long. */
static bool find_dir_path(struct store *s, uint64_t ino, struct store_full_path *path)
{
	struct store_name_copy name;
	struct store_inode n;

	path->text = FS_STR("");
	return ino == FS_ROOT_INO || (store_inode_load(s, ino, STORE_FAILED, &n) == 0 &&
	                              store_names_load(s, &n, &name, 1) == 1 &&
	                              store_path_of(s, &name.name, path) && path->text.len > 0);
}

int store_op_quota_list(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_full_path path;

	(void)op;
	(void)res;
	for (uint32_t id = 0; id <= STORE_QUOTAS_MAX && s->fail.code == 0; id++) {
		const struct record_quota *q = &s->quotas->at[id];
		struct fs_quota out = {q->bytes_max, q->inodes_max, q->bytes, q->inodes, {0}};

		if ((q->bytes_max == 0 && q->inodes_max == 0) || !find_dir_path(s, q->root, &path))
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
