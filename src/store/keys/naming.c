/* Gives an inode a name, or removes one, and reports the change. */
#include "naming.h"

#include <sys/stat.h>
#include "../inodes/inode.h"
#include "../lifetime/orphan.h"
#include "../lifetime/tree.h"
#include "../names/dir.h"
#include "../names/names.h"
#include "../names/report.h"
#include "revisions.h"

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

uint64_t store_drop_name(struct store *s, struct store_inode *n, const struct store_name *name,
                         uint64_t keep_ino)
{
	store_report(s, STORE_CHANGE_REMOVE, n, name);
	if (S_ISDIR(n->attr.mode)) {
		store_inode_note_removal(s, n);
		store_tree_remove(s, n, name);
		return n->attr.ino;
	}
	store_name_unlink(s, n, name);
	return store_drop_link(s, n, keep_ino);
}

uint64_t store_remove_name(struct store *s, struct store_inode *dir, struct store_inode *n,
                           const struct store_name *name, uint64_t keep_ino)
{
	store_keys_report(s, HISTORY_DELETE, n, name);
	store_dir_remove(s, dir, name, n);
	store_inode_save(s, dir);
	return store_drop_name(s, n, name, keep_ino);
}
