/* Names in directories. The key of a name's record contains a cookie: a hash of the name and an
 * ordinal, which distinguishes names with the same hash. So a name keeps its place in a listing
 * while other names are added and removed. docs/internals/store-format.md (D) describes the ordinals. */
#include "../keys/keys.h"

#include <sys/stat.h>
#include "../../base/check.h"

uint64_t store_dir_cookie(const struct store *s, struct fs_str name)
{
	uint64_t hash = fs_name_cookie(name) / FS_COOKIE_ORDINALS & s->dentry_hash_mask;

	return (hash != 0 ? hash : 1) << 8;
}

int store_dir_get(struct store *s, uint64_t dir, uint64_t cookie, struct record_dentry *d)
{
	struct record_key k = record_key(RECORD_DENTRY, dir, cookie);
	struct engine_bytes v;
	int rc = store_state_get(s, &k, &v);
	const char *bad = rc > 0 ? record_get_dentry(v, d) : NULL;

	return bad != NULL ? store_fail_record(s, record_key_bytes(&k), bad) : rc;
}

int store_dir_lookup(struct store *s, uint64_t dir, struct fs_str name, struct store_slot *slot)
{
	uint64_t cookie = store_dir_cookie(s, name), end = cookie + STORE_DENTRY_ORDINALS;
	struct record_dentry d;
	int rc = 1;

	*slot = (struct store_slot){.full = true};
	for (; cookie < end && rc > 0; cookie++) {
		rc = store_dir_get(s, dir, cookie, &d);
		if (rc < 0)
			return rc;
		if (rc > 0 && d.ino != 0 && fs_str_cmp(d.name, name) == 0) {
			*slot = (struct store_slot){true,   d.ino, (uint32_t)d.type << 12,
			                            cookie, false, d.since};
			return 0;
		}
		if (slot->full && (rc == 0 || d.ino == 0))
			*slot = (struct store_slot){.cookie = cookie, .since = s->pos.index};
	}
	return 0;
}

void store_dir_put(struct store *s, uint64_t dir, uint64_t cookie, const struct record_dentry *d)
{
	struct record_key k = record_key(RECORD_DENTRY, dir, cookie);

	if (cookie % STORE_DENTRY_ORDINALS != 0)
		store_paths_forget(s);
	buf_clear(&s->rec);
	record_put_dentry(&s->rec, d);
	store_state_put(s, &k, s->rec.data, s->rec.len);
}

static void put_name(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                     struct fs_str name, const struct store_inode *n)
{
	const struct record_dentry d = {n->attr.ino, (uint8_t)((n->attr.mode & S_IFMT) >> 12), name,
	                                slot->since};

	if (S_ISDIR(n->attr.mode))
		dir->attr.nlink++;
	store_inode_touch(s, dir, true);
	store_dir_put(s, dir->attr.ino, slot->cookie, &d);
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

void store_add_name(struct store *s, struct store_inode *dir, const struct store_slot *slot,
                    struct fs_str name, struct store_inode *n)
{
	const struct store_name added = store_name_at(dir->attr.ino, slot, name);

	store_dir_add(s, dir, slot, name, n);
	store_name_link(s, n, &added);
	store_inode_save(s, dir);
	store_inode_save(s, n);
	store_report(s, STORE_CHANGE_CREATE, n, &added);
	store_keys_report(s, HISTORY_PUT, n, &added);
}

/* Remove a name. The ordinals of names with the same hash have no gap, so if the next one exists, a
 * placeholder replaces the name. Otherwise delete the record and the placeholders before it. */
void store_dir_remove(struct store *s, struct store_inode *dir, const struct store_slot *slot)
{
	const struct record_dentry placeholder = {0};
	uint64_t ino = dir->attr.ino, cookie = slot->cookie;
	struct record_dentry d;
	struct record_key k;

	rfs_check(slot->found);
	dir->entries--;
	if (S_ISDIR(slot->type))
		dir->attr.nlink--;
	store_inode_touch(s, dir, true);
	if ((cookie + 1) % STORE_DENTRY_ORDINALS != 0 && store_paths_may_collide(s, dir) &&
	    store_dir_get(s, ino, cookie + 1, &d) > 0) {
		store_dir_put(s, ino, cookie, &placeholder);
		return;
	}
	do {
		k = record_key(RECORD_DENTRY, ino, cookie);
		store_state_del(s, &k);
	} while (cookie-- % STORE_DENTRY_ORDINALS != 0 && store_dir_get(s, ino, cookie, &d) > 0 &&
	         d.ino == 0);
}
