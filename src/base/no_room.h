/* Recognizes the errors of a full disk. */
#ifndef RFS_BASE_NO_ROOM_H
#define RFS_BASE_NO_ROOM_H

#include <errno.h>

/* Whether `code` means that the disk or a quota is full. A copy-on-write file system can return these errors from any
 * call that modifies it, even from an overwrite, a sync, a rename or an unlink. */
static inline bool is_no_room(int code)
{
	return code == -ENOSPC || code == -EDQUOT;
}

/* Translate the error `code` of a write to a regular file: -EAGAIN becomes -ENOSPC. If a Btrfs file system is full and
 * is taking a snapshot, writes to preallocated or nodatacow files fail with -EAGAIN (see btrfs_check_nocow_lock() in
 * Linux). */
static inline int file_write_error(int code)
{
	return code == -EAGAIN ? -ENOSPC : code;
}

#endif
