/* UNLINK and RMDIR; and REMOVE_OWNED and REMOVE_EXPIRED, for files that vanish (inodes/owner.h). */
#include "../common/op_fn.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../inodes/inode.h"
#include "../../inodes/zones.h"
#include "../../keys/naming.h"
#include "../../keys/removal.h"
#include "../../keys/spelling.h"
#include "../../lifetime/load.h"
#include "../../records/steady.h"
#include "../common/zone_move.h"

int store_op_remove(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const bool is_dir = op->kind == FS_OP_RMDIR;
	struct store_inode dir, n;
	struct store_slot slot;
	struct store_name name;
	struct buf table = {0};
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
	if (!store_zone_may_move(s, &n) && (rc = store_zone_check_remove(s, &n)) != 0)
		return rc;
	if (n.entries != 0)
		return -ENOTEMPTY;
	if ((rc = store_zone_plan_moves(s, &(struct store_zone_move){.n = &n}, 1, &table)) != 0)
		return rc;
	name = store_name_at(op->entry.parent, &slot, op->entry.name);
	store_spelling_remember(&dir, &slot);
	res->value = store_remove_name(s, &dir, &n, &name, op->entry.keep_ino);
	store_zone_finish_moves(s, &table);
	return is_dir ? 0 : store_result_attr(res, &n);
}

int store_op_remove_vanishing(struct store *s, const struct fs_op *op, struct fs_result *)
{
	struct store_inode n;

	if (store_inode_load(s, op->ino, -ENOENT, &n) != 0)
		return -ENOENT;
	if (op->kind == FS_OP_REMOVE_OWNED ? n.attr.owner == 0 || n.attr.owner != s->session
	                                   : n.expires_ns == 0 || n.expires_ns > store_timer_ns(s))
		return -ENOENT;
	store_remove_file(s, &n);
	return 0;
}
