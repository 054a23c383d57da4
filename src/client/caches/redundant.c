/* Compares a SETATTR with a cached inode. The effects that it rules out are those of store_op_setattr(). */
#include "redundant.h"

#include <errno.h>
#include "cache.h"

#define OWNERS ((uint32_t)(FS_SET_UID | FS_SET_GID))

static bool is_chmod_or_chown(const struct fs_op *op)
{
	return op->kind == FS_OP_SETATTR && op->flags == 0 && op->attr.valid != 0 &&
	       (op->attr.valid & ~(OWNERS | FS_SET_MODE)) == 0;
}

static bool has_wanted_values(const struct fs_attr *attr, const struct fs_op *op)
{
	const uint32_t valid = op->attr.valid;

	return ((valid & FS_SET_MODE) == 0 || op->attr.mode == attr->mode) &&
	       ((valid & FS_SET_UID) == 0 || op->attr.uid == attr->uid) &&
	       ((valid & FS_SET_GID) == 0 || op->attr.gid == attr->gid);
}

/* Each chown(2) removes these. The kernel reads the capabilities first, so the cache usually has the answer. */
static bool may_have_privileges(struct cache *c, const struct fs_attr *attr)
{
	const struct fs_op read = {FS_OP_GETXATTR, .ino = attr->ino,
	                           .xattr.name = FS_STR("security.capability")};
	struct fs_result res;

	if (!S_ISDIR(attr->mode) && (attr->mode & (S_ISUID | S_ISGID)) != 0)
		return true;
	return !cache_answer(c, &read, &res) || res.err != -ENODATA;
}

bool redundant_is_proven(struct cache *c, const struct fs_op *op)
{
	const struct object_inode *n = is_chmod_or_chown(op) ? cache_find_inode(c, op->ino) : NULL;

	if (n == NULL || !has_wanted_values(&n->attr, op))
		return false;
	if (n->attr.limit != 0) /* the nodes must refuse the change */
		return false;
	if (S_ISDIR(n->attr.mode) && !n->stays_if_empty) /* the change would make it stay */
		return false;
	return (op->attr.valid & OWNERS) == 0 || !may_have_privileges(c, &n->attr);
}
