/* Orders the removal of an owned file with the other requests of this file.
 *
 * Known fault: Opening an ephemeral file can fail with ESTALE. Other processes on the same host must create and close
 * it twice during one open(2). Open the file again. */
#include "owned.h"

bool owned_mark(struct mount *m, uint64_t ino, uid_t uid)
{
	struct inode *i = inode_find(&m->inodes, ino);

	if (i == NULL || i->files == NULL)
		return false;
	i->may_be_owned = true;
	i->owning_uid = uid;
	return true;
}

bool owned_is_removal(const struct request *r)
{
	return r->args.op.kind == FS_OP_REMOVE_OWNED;
}

bool owned_is_removing(struct mount *m, uint64_t ino)
{
	const struct inode *i = inode_find(&m->inodes, ino);

	for (const struct request *r = i != NULL ? i->changes : NULL; r != NULL; r = r->list_next)
		if (owned_is_removal(r))
			return true;
	return false;
}

uint64_t owned_find_removing(struct mount *m, uint64_t parent, struct fs_str name)
{
	uint64_t ino =
	        name.len <= FS_NAME_BYTES_MAX ? inode_number_of(&m->inodes, parent, name) : 0;

	return owned_is_removing(m, ino) ? ino : 0;
}

bool owned_must_wait(const struct request *r)
{
	if (r->inode == NULL)
		return false;
	rfs_check(!owned_is_removal(r) || r->listed_in == &r->inode->changes);
	if (owned_is_removal(r))
		return r->inode->changes != r;
	/* A read without an open file waits while the mount removes the owned file. */
	return !r->is_change && r->args.file == NULL && owned_is_removing(r->mount, r->inode->ino);
}
