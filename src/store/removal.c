/* Removes keys, and the directories that vanish with their last key.
 *
 * One log entry can remove thousands of keys, and all other clients wait meanwhile. So a directory is
 * written once for all keys that follow one another in it. */
#include "keys.h"

#include <sys/stat.h>

bool store_dir_vanishes(const struct store *s, const struct store_inode *dir)
{
	return dir->vanishes_if_empty && dir->parent != STORE_ASIDE &&
	       s->quotas[dir->quota].root != dir->attr.ino;
}

void store_removal_begin(struct store_removal *r)
{
	r->has_dir = false;
}

void store_removal_end(struct store *s, struct store_removal *r)
{
	if (r->has_dir)
		store_inode_save(s, &r->dir);
	r->has_dir = false;
}

static void remove_empty_dirs(struct store *s, struct store_inode *dir)
{
	struct store_inode other, *above = &other, *removed;
	struct store_name_copy name;

	while (dir->entries == 0 && store_dir_vanishes(s, dir) &&
	       store_names_load(s, dir, &name, 1) == 1 &&
	       store_inode_load(s, dir->parent, STORE_FAILED, above) == 0) {
		(void)store_remove_name(s, above, dir, &name.name, 0);
		removed = dir;
		dir = above;
		above = removed;
	}
}

uint64_t store_removal_add(struct store *s, struct store_removal *r, struct store_inode *n,
                           const struct store_name *name)
{
	const struct store_slot slot = {
	        .found = true, .type = n->attr.mode & S_IFMT, .cookie = name->cookie};
	uint64_t lost;

	if (!r->has_dir || r->dir.attr.ino != name->dir) {
		store_removal_end(s, r);
		r->has_dir = store_inode_load(s, name->dir, STORE_FAILED, &r->dir) == 0;
	}
	if (!r->has_dir)
		return 0;
	store_keys_report(s, HISTORY_DELETE, n, name);
	store_dir_remove(s, &r->dir, &slot);
	lost = store_drop_name(s, n, name, 0);
	if (r->dir.entries == 0) {
		store_removal_end(s, r);
		remove_empty_dirs(s, &r->dir);
	}
	return lost;
}
