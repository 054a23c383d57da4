/* Converts errors and file attributes between the cluster's form and the kernel's. */
#include "reply.h"

#include <errno.h>
#include "../../../src/base/err.h"

int reply_errno(int code, bool is_change)
{
	switch (code) {
	case 0: return 0;
	case RFS_ENOTLEADER:
	case RFS_ENOQUORUM: return is_change ? EROFS : ETIMEDOUT;
	case RFS_EUNKNOWN:
	case RFS_ESESSION: return ETIMEDOUT;
	case RFS_EBUSYLIMIT: return EAGAIN;
	case RFS_ESHUTDOWN: return ENOTCONN;
	case RFS_ENOTKEPT:
	case RFS_EDESTROYED: return ENODATA;
	case RFS_ECONFIG: return EINVAL;
	case -ERESTART: return ESTALE; /* the kernel then repeats a call that names a path */
	default: break;
	}
	/* The kernel accepts errors from 1 to 511. */
	return code < 0 && code > -512 ? -code : EIO;
}

int reply_errno_ino(int code, bool is_change)
{
	return code == -ENOENT ? ESTALE : reply_errno(code, is_change);
}

void reply_stat(struct stat *st, const struct view *v, const struct fs_attr *a)
{
	*st = fs_stat_of(a);
	st->st_ino = view_shown_ino(v, a->ino);
	st->st_blksize = REPLY_BLOCK_BYTES;
	if (a->owner != 0 || a->ttl_s != 0) /* `ls -l` shows a T for a file that will vanish */
		st->st_mode |= S_ISVTX;
}

void reply_entry(struct fuse_entry_param *e, const struct view *v, const struct fs_attr *a)
{
	*e = (struct fuse_entry_param){.ino = a->ino, .generation = view_generation(v, a->ino)};
	reply_stat(&e->attr, v, a);
}

int reply_setattr_op(struct fs_op *op, const struct stat *st, int to_set)
{
	static const struct {
		int fuse;
		uint32_t ours;
	} flags[] = {
	        {FUSE_SET_ATTR_MODE, FS_SET_MODE},
	        {FUSE_SET_ATTR_UID, FS_SET_UID},
	        {FUSE_SET_ATTR_GID, FS_SET_GID},
	        {FUSE_SET_ATTR_SIZE, FS_SET_SIZE},
	        {FUSE_SET_ATTR_ATIME, FS_SET_ATIME},
	        {FUSE_SET_ATTR_MTIME, FS_SET_MTIME},
	        {FUSE_SET_ATTR_ATIME_NOW, FS_SET_ATIME_NOW},
	        {FUSE_SET_ATTR_MTIME_NOW, FS_SET_MTIME_NOW},
	        {FUSE_SET_ATTR_CTIME, FS_SET_CTIME},
	};

	op->attr.valid = 0;
	for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++) {
		if ((to_set & flags[i].fuse) != 0)
			op->attr.valid |= flags[i].ours;
	}
	/* To set a time to "now", the kernel sets the flag for "now" and also the one for a given
	 * time. Clear the second one. "Now" is the time of the log entry. */
	if ((op->attr.valid & FS_SET_ATIME_NOW) != 0)
		op->attr.valid &= ~(uint32_t)FS_SET_ATIME;
	if ((op->attr.valid & FS_SET_MTIME_NOW) != 0)
		op->attr.valid &= ~(uint32_t)FS_SET_MTIME;
	if ((op->attr.valid & FS_SET_SIZE) != 0 && st->st_size < 0)
		return -EINVAL;
	op->attr.mode = st->st_mode;
	op->attr.uid = st->st_uid;
	op->attr.gid = st->st_gid;
	op->attr.size = (op->attr.valid & FS_SET_SIZE) != 0 ? (uint64_t)st->st_size : 0;
	op->attr.atime_ns = fs_time_ns(st->st_atim);
	op->attr.mtime_ns = fs_time_ns(st->st_mtim);
	op->attr.ctime_ns = fs_time_ns(st->st_ctim);
	return 0;
}
