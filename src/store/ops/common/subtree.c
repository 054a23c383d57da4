/* Collects the inodes of a directory tree. */
#include "subtree.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <xxhash.h>
#include "../../../base/mem.h"
#include "../../inodes/zones.h"
#include "../../lifetime/load.h"
#include "../../names/names.h"
#include "../../names/prefetch.h"
#include "../../names/table_lookup.h"

#define MEMBER_SLOT_BITS 17u
static_assert(STORE_QUOTA_TAGGED_MAX < UINT16_MAX, "positions must fit into a 16-bit slot");
static_assert(STORE_QUOTA_TAGGED_MAX == ACCESS_NEW_ZONE_INODES_MAX,
              "raftctl must use the same limit to predict -E2BIG");

void store_subtree_free(struct store_subtree *all)
{
	free(all->at);
	free(all->by_ino);
}

static int add_member(struct store_subtree *all, uint64_t ino, bool is_dir)
{
	size_t slot = XXH3_64bits(&ino, sizeof(ino)) >> (64 - MEMBER_SLOT_BITS);

	while (all->by_ino[slot] != 0 && all->at[all->by_ino[slot] - 1].ino != ino)
		slot = (slot + 1) % (1u << MEMBER_SLOT_BITS);
	if (all->by_ino[slot] == 0) {
		if (all->n == STORE_QUOTA_TAGGED_MAX)
			return -E2BIG;
		all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
		all->at[all->n++] = (struct store_member){ino, 0, is_dir};
		all->by_ino[slot] = (uint16_t)all->n;
	}
	all->at[all->by_ino[slot] - 1].names++;
	return 0;
}

int store_subtree_load(struct store *s, const struct store_subtree *all, size_t i,
                       struct store_inode *n)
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

static int add_name(struct store *s, const struct record_dentry *d, void *subtree)
{
	struct store_subtree *all = subtree;
	const struct access_dir *top =
	        all->within_zone ? access_find_ino(store_access_table(s), d->ino) : NULL;

	if (top != NULL && top->zone != 0)
		return 0;
	return add_member(all, d->ino, S_ISDIR((uint32_t)d->type << 12));
}

struct table_members {
	struct store_subtree *all;
	struct store_inode top;
	struct store_full_path path; /* the path of `top` */
};

/* Some etcd keys of a directory tree are stored in the hidden directory .raft/keys. Returns true if these keys must be
 * found by their quota number, and false if by their path. The path can be out of date: when a directory with a quota
 * is renamed, its keys in .raft/keys stay in the quota but keep their old paths. */
static bool is_by_quota(const struct table_members *t)
{
	return !t->all->within_zone && t->top.quota != 0;
}

static int add_table_key(struct store *s, const struct record_dentry *d, void *table_members)
{
	const struct table_members *t = table_members;
	struct store_inode n;

	if (!is_by_quota(t) && !store_key_is_below(d->key, t->path.text, &(struct fs_str){0}))
		return 0;
	if (store_inode_load(s, d->ino, STORE_FAILED, &n) != 0)
		return STORE_FAILED;
	if (t->all->within_zone ? n.zone != t->top.zone : n.quota != t->top.quota)
		return 0;
	return add_member(t->all, d->ino, false);
}

static int add_table_keys(struct store *s, uint64_t top, struct store_subtree *all)
{
	struct table_members t = {.all = all};

	if (store_paths_table(s) == 0 || store_inode_load(s, top, STORE_FAILED, &t.top) != 0 ||
	    !store_inode_path(s, &t.top, &t.path) || t.path.text.len == 0)
		return store_status(s);
	return store_table_each_below(s, is_by_quota(&t) ? FS_STR("") : t.path.text, add_table_key,
	                              &t);
}

/* Prefetch the inodes of the tree by reading one range of inode numbers. Leave out the top directory, because its
 * number may be far below the others, which would make the range large. */
static void read_members_ahead(struct store *s, const struct store_subtree *all)
{
	uint64_t lowest = UINT64_MAX, highest = 0;

	for (size_t i = 1; i < all->n; i++) {
		lowest = all->at[i].ino < lowest ? all->at[i].ino : lowest;
		highest = all->at[i].ino > highest ? all->at[i].ino : highest;
	}
	store_read_ahead_inodes(s, lowest, highest, all->n - 1);
}

/* The link count of a directory gives the number of its subdirectories. This function uses it to refuse most trees with
 * too many directories early, without listing them. */
int store_subtree_find(struct store *s, uint64_t top, struct store_subtree *all)
{
	struct store_inode dir;
	uint64_t dirs = 1;
	int rc;

	all->by_ino = mem_calloc(1u << MEMBER_SLOT_BITS, sizeof(*all->by_ino));
	rc = add_member(all, top, true);
	/* add_name() appends the inodes that it finds, so this loop reaches them too */
	for (size_t i = 0; i < all->n && rc == 0; i++) {
		if (!all->at[i].is_dir)
			continue;
		if (store_inode_load(s, all->at[i].ino, STORE_FAILED, &dir) != 0)
			return STORE_FAILED;
		dirs += dir.attr.nlink - 2;
		if (dirs > STORE_QUOTA_TAGGED_MAX)
			return -E2BIG;
		if (dir.entries > 0)
			rc = store_dir_each(s, dir.attr.ino, add_name, all);
	}
	if (rc == 0)
		rc = add_table_keys(s, top, all);
	if (rc == 0)
		read_members_ahead(s, all);
	return rc;
}

int store_subtree_check(struct store *s, const struct store_subtree *all)
{
	struct store_inode n;

	for (size_t i = 0; i < all->n; i++) {
		if (store_subtree_load(s, all, i, &n) != 0)
			return STORE_FAILED;
		if (!all->within_zone && n.quota != 0)
			return -EBUSY;
		if (!all->at[i].is_dir && n.attr.nlink != all->at[i].names)
			return -EXDEV;
	}
	return 0;
}
