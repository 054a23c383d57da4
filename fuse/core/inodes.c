/* Remembers which files and directories are in use on this mount, and which names were looked up
 * last. */
#include "inodes.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"

/* The result of a lookup, in the hash table by_name. The key is the parent and the name. */
struct known_name {
	uint64_t ino;
	UT_hash_handle hh; /* in the order of the last lookups */
	size_t key_len;
	uint8_t key[]; /* parent (8 bytes), name */
};

struct name_key {
	size_t len;
	uint8_t bytes[8 + FS_NAME_BYTES_MAX];
};

static struct name_key make_key(uint64_t parent, struct fs_str name)
{
	struct name_key k;

	rfs_check(name.len <= FS_NAME_BYTES_MAX);
	k.len = 8 + (size_t)name.len;
	memcpy(k.bytes, &parent, 8);
	memcpy(k.bytes + 8, name.p, name.len);
	return k;
}

static struct known_name *name_find(const struct inode_table *t, const struct name_key *k)
{
	struct known_name *n;

	HASH_FIND(hh, t->by_name, k->bytes, k->len, n);
	return n;
}

/* Returns the name by which the inode was looked up last; NULL: no name is known. */
static const struct known_name *find_latest_name(const struct inode_table *t, uint64_t ino)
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
	struct name_key k = make_key(parent, name);
	struct known_name *n = name_find(t, &k);

	if (n != NULL) {
		HASH_DELETE(hh, t->by_name, n);
	} else {
		n = mem_zalloc(sizeof(*n) + k.len);
		n->key_len = k.len;
		memcpy(n->key, k.bytes, k.len);
	}
	n->ino = attr->ino;
	HASH_ADD_KEYPTR(hh, t->by_name, n->key, n->key_len, n);
	if (HASH_COUNT(t->by_name) > INODE_NAMES_MAX)
		name_drop(t, t->by_name); /* the oldest */
}

void inode_remove_name(struct inode_table *t, uint64_t parent, struct fs_str name)
{
	struct name_key k = make_key(parent, name);
	struct known_name *n = name_find(t, &k);

	if (n != NULL)
		name_drop(t, n);
}

uint64_t inode_number_of(const struct inode_table *t, uint64_t parent, struct fs_str name)
{
	struct name_key k = make_key(parent, name);
	const struct known_name *n = name_find(t, &k);

	return n != NULL ? n->ino : 0;
}

struct inode *inode_find_open(struct inode_table *t, uint64_t parent, struct fs_str name)
{
	struct inode *i = inode_find(t, inode_number_of(t, parent, name));

	return i != NULL && i->files != NULL ? i : NULL;
}

uint64_t inode_get_name(const struct inode_table *t, uint64_t ino, char name[FS_NAME_BYTES_MAX + 1])
{
	const struct known_name *n = find_latest_name(t, ino);
	uint64_t parent;

	if (n == NULL)
		return 0;
	memcpy(&parent, n->key, 8);
	memcpy(name, n->key + 8, n->key_len - 8);
	name[n->key_len - 8] = '\0';
	return parent;
}

void inode_each_name(const struct inode_table *t,
                     void (*cb)(void *ctx, uint64_t ino, uint64_t parent, struct fs_str name),
                     void *ctx)
{
	uint64_t parent;

	for (const struct known_name *n = t->by_name; n != NULL; n = n->hh.next) {
		memcpy(&parent, n->key, 8);
		cb(ctx, n->ino, parent,
		   (struct fs_str){(const char *)n->key + 8, (uint32_t)n->key_len - 8});
	}
}

void inode_free_if_unused(struct inode_table *t, struct inode *i)
{
	if (i->n_users > 0 || i->files != NULL || i->truncation != NULL ||
	    i->truncation_waiters != NULL || i->changes != NULL || i->lock_requests != NULL ||
	    i->waiters != NULL || i->locks != NULL)
		return;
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
