/* The operations MKNOD (create a file, directory, symlink, device, FIFO or socket) and LINK. */
#include "../common/op_fn.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../watch_backlog.h"
#include "../../inodes/acl.h"
#include "../../inodes/inode.h"
#include "../../inodes/quota.h"
#include "../../inodes/zones.h"
#include "../../keys/naming.h"
#include "../../keys/spelling.h"
#include "../../lifetime/load.h"
#include "../../lifetime/orphan.h"

/* Check everything in a MKNOD operation that does not depend on the state of the store. */
static int check_mknod(const struct fs_op *op)
{
	const struct fs_str target = op->create.target;

	switch (op->create.mode & S_IFMT) {
	case S_IFREG:
	case S_IFDIR:
	case S_IFIFO:
	case S_IFSOCK:
	case S_IFCHR:
	case S_IFBLK:
		if (target.len != 0)
			return -EINVAL;
		break;
	case S_IFLNK:
		if (target.len > FS_PATH_BYTES_MAX)
			return -ENAMETOOLONG;
		if (target.len == 0 || memchr(target.p, '\0', target.len) != NULL)
			return -EINVAL;
		break;
	default: return -EINVAL;
	}
	if ((op->create.mode & ~(uint32_t)(S_IFMT | 07777)) != 0)
		return -EINVAL;
	if ((op->flags & FS_F_TMPFILE) != 0)
		return S_ISREG(op->create.mode) ? 0 : -EINVAL;
	return fs_name_check(op->create.name);
}

static void init_created(struct store *s, const struct fs_op *op, const struct store_inode *dir,
                         struct store_inode *n)
{
	uint32_t mode = op->create.mode;

	store_inode_init(s, n, dir, mode, op->create.uid, op->create.gid);
	if (S_ISCHR(mode) || S_ISBLK(mode))
		n->attr.rdev = op->create.rdev;
	if (S_ISLNK(mode)) {
		memcpy(n->data, op->create.target.p, op->create.target.len);
		n->attr.size = op->create.target.len;
	}
	if ((op->flags & FS_F_ACL) != 0)
		store_acl_inherit(s, dir, op->create.umask, n);
}

/* O_TMPFILE: create a file without a name. It is freed some time after the client has closed it or
 * the session has ended, unless it gets a name first. */
static int create_tmpfile(struct store *s, const struct fs_op *op, const struct store_inode *dir,
                          struct store_inode *n)
{
	int rc = s->session != 0 ? store_quota_check(s, dir->quota, 1, 0) : -EINVAL;

	if (rc != 0)
		return rc;
	init_created(s, op, dir, n);
	n->attr.nlink = 0;
	store_zone_note_nameless(s, n);
	store_orphan_add(s, n);
	return 0;
}

static int create_named(struct store *s, const struct fs_op *op, struct store_inode *dir,
                        struct store_inode *n)
{
	struct store_slot slot;
	int rc = store_dir_lookup(s, dir->attr.ino, op->create.name, &slot);

	if (rc != 0)
		return rc;
	if (slot.found) /* without O_EXCL, return the existing regular file */
		return (op->flags & FS_F_EXCL) == 0 && S_ISREG(op->create.mode) &&
		                       S_ISREG(slot.type)
		               ? store_inode_load_entry(s, &slot, n)
		               : -EEXIST;
	if (slot.full)
		return -ENOSPC;
	if (S_ISDIR(op->create.mode) && dir->attr.nlink >= STORE_DIR_LINKS_MAX)
		return -EMLINK;
	if ((rc = store_spelling_check_dir(s, dir->attr.ino)) != 0 ||
	    (rc = store_spelling_choose(s, dir, &slot, op->create.name, op->create.mode)) != 0 ||
	    (rc = store_quota_check(s, dir->quota, 1, 0)) != 0)
		return rc;
	init_created(s, op, dir, n);
	store_add_name(s, dir, &slot, op->create.name, n);
	return 0;
}

int store_op_mknod(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode dir, n;
	int rc = check_mknod(op);

	if (rc == 0)
		rc = store_inode_load_dir(s, op->create.parent, &dir);
	if (rc == 0)
		rc = (op->flags & FS_F_TMPFILE) != 0 ? create_tmpfile(s, op, &dir, &n)
		                                     : create_named(s, op, &dir, &n);
	if (rc == 0)
		store_result_attr(res, &n);
	return rc;
}

int store_op_link(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode dir, n;
	struct store_slot slot;
	int rc = fs_name_check(op->entry.name);

	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	if (S_ISDIR(n.attr.mode))
		return -EPERM;
	/* A file without a name can get a name only if this client has it open, and says in the
	 * operation that it was created with O_TMPFILE. */
	if (n.attr.nlink == 0 &&
	    ((op->flags & FS_F_TMPFILE) == 0 || store_orphan_is_ours(s, op->ino) != 1))
		return -ENOENT;
	if (n.attr.nlink >=
	    (n.attr.owner != 0 || n.attr.ttl_s != 0 ? FS_VANISHING_NAMES_MAX : STORE_LINKS_MAX))
		return -EMLINK;
	if ((rc = store_inode_load_dir(s, op->entry.parent, &dir)) != 0 ||
	    (rc = store_dir_lookup(s, op->entry.parent, op->entry.name, &slot)) != 0)
		return rc;
	if (slot.found)
		return -EEXIST;
	if (slot.full)
		return -ENOSPC;
	if ((rc = store_spelling_check_dir(s, dir.attr.ino)) != 0 ||
	    (rc = store_spelling_choose(s, &dir, &slot, op->entry.name, n.attr.mode)) != 0 ||
	    (rc = store_zone_check_move(s, &n, &dir)) != 0 ||
	    (rc = store_quota_check_move(s, &n, &dir)) != 0)
		return rc;
	if (n.attr.nlink == 0)
		store_orphan_forget(s, op->ino);
	store_history_note_move(s);
	n.attr.nlink++;
	store_inode_touch(s, &n, false);
	store_add_name(s, &dir, &slot, op->entry.name, &n);
	return store_result_attr(res, &n);
}
