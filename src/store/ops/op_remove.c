/* UNLINK and RMDIR. */
#include "../keys/keys.h"

#include <errno.h>
#include <sys/stat.h>

uint64_t store_drop_link(struct store *s, struct store_inode *n, uint64_t keep_ino)
{
	if (n->attr.nlink == 0)
		store_fail(s, RFS_ECORRUPT, "inode %llu has a name, but its number of links is 0",
		           (unsigned long long)n->attr.ino);
	if (s->fail.code != 0)
		return 0;
	n->attr.nlink--;
	store_inode_touch(s, n, false);
	if (n->attr.nlink > 0) {
		store_inode_save(s, n);
		return 0;
	}
	if (s->session != 0 && keep_ino == n->attr.ino)
		store_orphan_add(s, n);
	else
		store_linger(s, n);
	return n->attr.ino;
}

uint64_t store_drop_name(struct store *s, struct store_inode *n, const struct store_name *name,
                         uint64_t keep_ino)
{
	store_report(s, STORE_CHANGE_REMOVE, n, name);
	if (S_ISDIR(n->attr.mode)) {
		store_tree_remove(s, n, name);
		return n->attr.ino;
	}
	store_name_unlink(s, n, name);
	return store_drop_link(s, n, keep_ino);
}

uint64_t store_remove_name(struct store *s, struct store_inode *dir, struct store_inode *n,
                           const struct store_name *name, uint64_t keep_ino)
{
	const struct store_slot slot = {
	        .found = true, .type = n->attr.mode & S_IFMT, .cookie = name->cookie};

	store_keys_report(s, HISTORY_DELETE, n, name);
	store_dir_remove(s, dir, &slot);
	store_inode_save(s, dir);
	return store_drop_name(s, n, name, keep_ino);
}

static int remove_entry(struct store *s, const struct fs_op *op, bool is_dir, struct fs_result *res)
{
	struct store_inode dir, n;
	struct store_slot slot;
	struct store_name name;
	int rc = fs_name_check(op->entry.name);

	if (rc != 0 || (rc = store_inode_load_dir(s, op->entry.parent, &dir)) != 0 ||
	    (rc = store_dir_lookup(s, op->entry.parent, op->entry.name, &slot)) != 0)
		return rc;
	if (!slot.found)
		return -ENOENT;
	if ((rc = store_inode_load_entry(s, &slot, &n)) != 0)
		return rc;
	if (S_ISDIR(n.attr.mode) != is_dir)
		return is_dir ? -ENOTDIR : -EISDIR;
	if (n.entries != 0)
		return -ENOTEMPTY;
	name = store_name_at(op->entry.parent, &slot, op->entry.name);
	res->value = store_remove_name(s, &dir, &n, &name, op->entry.keep_ino);
	return is_dir ? 0 : store_result_attr(res, &n);
}

int store_op_unlink(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	return remove_entry(s, op, false, res);
}

int store_op_rmdir(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	return remove_entry(s, op, true, res);
}
