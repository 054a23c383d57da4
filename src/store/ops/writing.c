/* What every change of a file's content does besides changing the bytes. */
#include "writing.h"

#include <sys/stat.h>
#include "../inodes/inode.h"
#include "../inodes/xattr.h"
#include "../keys/revisions.h"

void store_kill_set_id(struct store_inode *n)
{
	n->attr.mode &= ~(uint32_t)S_ISUID;
	if ((n->attr.mode & S_IXGRP) != 0)
		n->attr.mode &= ~(uint32_t)S_ISGID;
}

void store_drop_privileges(struct store *s, const struct fs_op *op, struct store_inode *n)
{
	if ((op->flags & FS_F_KILL_SUID) != 0)
		store_kill_set_id(n);
	store_xattr_drop_privileges(s, n);
}

void store_end_write(struct store *s, const struct fs_op *op, struct store_inode *n, bool content)
{
	store_drop_privileges(s, op, n);
	store_inode_touch(s, n, content);
	store_end_change(s, n, content);
}
