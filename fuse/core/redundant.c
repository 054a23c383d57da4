/* Recognizes calls of chown(2) and chmod(2) that change nothing. */
#include "redundant.h"

void redundant_note_setattr(const struct request *r, const struct fs_attr *attr)
{
	if (r->args.op.kind == FS_OP_SETATTR && r->inode != NULL && r->inode->files != NULL)
		r->inode->last_setattr =
		        (struct last_setattr){r->caller, attr->version, mount_now_ms(r->mount)};
}

/* If a chown(2) must clear set-id bits, the kernel adds the new mode to it. If it must remove
 * capabilities, the kernel has done so before, which has changed the version. */
static bool has_wanted_values(const struct fs_attr *attr, const struct fs_op *op)
{
	const uint32_t valid = op->attr.valid;

	return valid != 0 && (valid & ~(uint32_t)(FS_SET_MODE | FS_SET_UID | FS_SET_GID)) == 0 &&
	       ((valid & FS_SET_MODE) == 0 || op->attr.mode == attr->mode) &&
	       ((valid & FS_SET_UID) == 0 || op->attr.uid == attr->uid) &&
	       ((valid & FS_SET_GID) == 0 || op->attr.gid == attr->gid);
}

bool redundant_is_setattr(struct mount *m, pid_t tid, const struct fs_op *op)
{
	const struct fs_op getattr = {FS_OP_GETATTR, .ino = without_alias(op->ino)};
	const struct inode *i = inode_find(&m->inodes, op->ino);
	struct fs_result res;

	/* Under a lock, the nodes must check that the lock is not lost. */
	if (i == NULL || i->locks != NULL || m->stale || tid == 0 || i->last_setattr.tid != tid ||
	    mount_now_ms(m) - i->last_setattr.at_ms >= REDUNDANT_TICK_MS)
		return false;
	return client_answer_cached(m->client, &getattr, &res) && res.attr.limit == 0 &&
	       res.attr.version == i->last_setattr.version && has_wanted_values(&res.attr, op);
}
