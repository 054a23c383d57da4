/* Remembers which files and directories are in use on this mount, and which names were looked up
 * last. */
#include "inodes.h"

#include <stdlib.h>
#include <string.h>
#include "../../../src/base/check.h"
#include "../../../src/base/mem.h"

static struct known_name *name_find(const struct inode_table *t, uint64_t parent,
                                    struct fs_str name)
{
	uint8_t key[sizeof(parent) + FS_NAME_BYTES_MAX];
	struct known_name *n;

	rfs_check(name.len <= FS_NAME_BYTES_MAX);
	memcpy(key, &parent, sizeof(parent));
	memcpy(key + sizeof(parent), name.p, name.len);
	HASH_FIND(hh, t->by_name, key, sizeof(parent) + name.len, n);
	return n;
}

const struct known_name *inode_latest_name(const struct inode_table *t, uint64_t ino)
{
	const struct known_name *n = NULL;

	if (t->by_name != NULL)
		n = ELMT_FROM_HH(t->by_name->hh.tbl, t->by_name->hh.tbl->tail);
	while (n != NULL && n->ino != ino)
		n = n->hh.prev;
	return n;
}

static void name_drop(struct inode_table *t, struct known_name *n)
{
	HASH_DELETE(hh, t->by_name, n);
	free(n);
}

struct inode *inode_find(struct inode_table *t, uint64_t ino)
{
	struct inode *i;

	HASH_FIND(hh, t->by_ino, &ino, sizeof(ino), i);
	return i;
}

struct inode *inode_find_or_add(struct inode_table *t, uint64_t ino)
{
	struct inode *i = inode_find(t, ino);

	if (i == NULL) {
		i = mem_zalloc(sizeof(*i));
		i->ino = ino;
		HASH_ADD(hh, t->by_ino, ino, sizeof(i->ino), i);
	}
	return i;
}

void inode_add_name(struct inode_table *t, const struct fs_attr *attr, uint64_t parent,
                    struct fs_str name)
{
	struct known_name *n = name_find(t, parent, name);

	if (n != NULL) {
		HASH_DELETE(hh, t->by_name, n);
	} else {
		n = mem_zalloc(sizeof(*n) + name.len + 1);
		n->parent = parent;
		memcpy(n->name, name.p, name.len);
	}
	n->ino = attr->ino;
	HASH_ADD_KEYPTR(hh, t->by_name, &n->parent, sizeof(parent) + name.len, n);
	if (HASH_COUNT(t->by_name) > INODE_NAMES_MAX)
		name_drop(t, t->by_name); /* the oldest */
}

void inode_remove_name(struct inode_table *t, uint64_t parent, struct fs_str name)
{
	struct known_name *n = name_find(t, parent, name);

	if (n != NULL)
		name_drop(t, n);
}

uint64_t inode_number_of(const struct inode_table *t, uint64_t parent, struct fs_str name)
{
	const struct known_name *n = name_find(t, parent, name);

	return n != NULL ? n->ino : 0;
}

struct inode *inode_find_open(struct inode_table *t, uint64_t parent, struct fs_str name)
{
	struct inode *i = inode_find(t, inode_number_of(t, parent, name));

	return i != NULL && i->files != NULL && !i->is_directory ? i : NULL;
}

#define DEPTH_MAX 32u /* of a path; the known names can be old, and form a circle */

static void put_path(const struct inode_table *t, const char *subdir, uint64_t ino, unsigned depth,
                     struct buf *b)
{
	const struct known_name *n;

	if (ino == FS_ROOT_INO) {
		buf_printf(b, "%s%s", subdir[0] != '\0' ? "/" : "", subdir);
	} else if (depth < DEPTH_MAX && (n = inode_latest_name(t, ino)) != NULL) {
		put_path(t, subdir, n->parent, depth + 1, b);
		buf_printf(b, "/%s", n->name);
	} else {
		buf_printf(b, "(inode %llu)", (unsigned long long)ino);
	}
}

void inode_put_path(const struct inode_table *t, const char *subdir, uint64_t ino, struct buf *b)
{
	put_path(t, subdir != NULL ? subdir + strspn(subdir, "/") : "", ino, 0, b);
}

void inode_free_if_unused(struct inode_table *t, struct inode *i)
{
	if (i->n_users > 0 || i->files != NULL || i->truncation != NULL ||
	    i->changes != NULL || i->lock_requests != NULL ||
	    i->waiters != NULL || i->locks != NULL)
		return;
	/* Pages and optimistic locks end with the inode's last open file. */
	rfs_check(i->pages == NULL && i->optimistic_locks == NULL);
	HASH_DELETE(hh, t->by_ino, i);
	free(i);
}

void inode_table_free(struct inode_table *t)
{
	struct inode *i, *next;

	while (t->by_name != NULL)
		name_drop(t, t->by_name);
	HASH_ITER (hh, t->by_ino, i, next) {
		inode_free_if_unused(t, i);
	}
	rfs_check(t->by_ino == NULL);
}
