/* Add and remove the names in directories. dentry.c explains their cookies and ordinals. */
#include "dir.h"

#include <sys/stat.h>
#include "../../base/check.h"
#include "../inodes/inode.h"
#include "dir_paths.h"
#include "sorted.h"
#include "../records/notes.h"

void store_dir_put(struct store *s, uint64_t dir, uint64_t cookie, const struct record_dentry *d)
{
	struct record_key k = record_key(RECORD_DENTRY, dir, cookie);

	if (cookie % STORE_DENTRY_ORDINALS != 0)
		store_paths_forget(s);
	buf_clear(&s->rec);
	record_put_dentry(&s->rec, d);
	store_sorted_update(s, dir, cookie, (struct engine_bytes){s->rec.data, s->rec.len});
	store_state_put(s, &k, s->rec.data, s->rec.len);
}

static void put_name(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                     struct fs_str name, const struct store_inode *n)
{
	const struct record_dentry d = {n->attr.ino,    (uint8_t)((n->attr.mode & S_IFMT) >> 12),
	                                name,           slot->since,
	                                slot->spelling, slot->in_table,
	                                slot->key};

	rfs_check(name.len >= 1 && name.len <= FS_NAME_BYTES_MAX);
	rfs_check(slot->cookie - store_dir_cookie(s, name) < STORE_DENTRY_ORDINALS);
	if (S_ISDIR(n->attr.mode))
		dir->attr.nlink++;
	store_inode_touch_names(s, dir);
	store_dir_put(s, dir->attr.ino, slot->cookie, &d);
	store_note(s, RECORD_DENTRY, dir->attr.ino, slot->cookie, dir->zone);
}

void store_dir_add(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                   struct fs_str name, const struct store_inode *n)
{
	rfs_check(!slot->found && !slot->full);
	dir->entries++;
	put_name(s, dir, slot, name, n);
}

void store_dir_replace(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                       struct fs_str name, const struct store_inode *n)
{
	rfs_check(slot->found);
	if (S_ISDIR(slot->type))
		dir->attr.nlink--;
	put_name(s, dir, slot, name, n);
}

/* Remove a name. The ordinals of names with the same hash have no gap, so if the next one exists, a
 * placeholder replaces the name. Otherwise delete the record and the placeholders before it. */
void store_dir_remove(struct store *s, struct store_inode *dir, const struct store_name *name,
                      const struct store_inode *n)
{
	const struct record_dentry placeholder = {0};
	uint64_t ino = dir->attr.ino, cookie = name->cookie;
	struct record_dentry d;
	struct record_key k;

	rfs_check(name->dir == ino);
	dir->entries--;
	if (S_ISDIR(n->attr.mode))
		dir->attr.nlink--;
	store_inode_touch_names(s, dir);
	if ((cookie + 1) % STORE_DENTRY_ORDINALS != 0 && store_paths_may_collide(s, dir) &&
	    store_dir_get(s, ino, cookie + 1, &d) > 0) {
		store_dir_put(s, ino, cookie, &placeholder);
		store_note(s, RECORD_DENTRY, ino, cookie, dir->zone);
		return;
	}
	store_sorted_update(s, ino, cookie, (struct engine_bytes){0});
	do {
		k = record_key(RECORD_DENTRY, ino, cookie);
		store_state_del(s, &k);
		store_note(s, RECORD_DENTRY, ino, cookie, dir->zone);
	} while (cookie-- % STORE_DENTRY_ORDINALS != 0 && store_dir_get(s, ino, cookie, &d) > 0 &&
	         d.ino == 0);
}
