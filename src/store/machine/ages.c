/* Reads the ages of names and inodes from their records. */
#include "../ages.h"

#include <errno.h>
#include "../lifetime/load.h"

int store_get_age(struct store *s, uint64_t dir, struct fs_str name, struct store_age *age)
{
	struct store_slot slot = {.found = true, .ino = dir};
	struct store_inode n;

	if (name.len > 0 && store_dir_lookup(s, dir, name, &slot) != 0)
		return s->fail.code;
	if (!slot.found || store_inode_load(s, slot.ino, -ENOENT, &n) != 0)
		return s->fail.code != 0 ? s->fail.code : -ENOENT;
	*age = (struct store_age){slot.since, n.value_revision, n.rewritten_at,
	                          n.vanishes_if_empty};
	if (S_ISDIR(n.attr.mode) && !store_has(s, FEATURE_HIDDEN_CHANGES))
		age->rewritten_at = n.attr.version;
	return 0;
}

uint64_t store_next_ino(const struct store *s)
{
	return s->m.next_ino;
}
