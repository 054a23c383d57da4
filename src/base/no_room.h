/* Recognizes the errors of a full disk. */
#ifndef RFS_BASE_NO_ROOM_H
#define RFS_BASE_NO_ROOM_H

#include <errno.h>
#include <stdbool.h>

/* A file system that copies on write can return these errors from any call that changes it: also from an overwrite, a
 * sync, a rename and an unlink. */
static inline bool is_no_room(int code)
{
	return code == -ENOSPC || code == -EDQUOT;
}

/* Returns the error `code` of a write to a regular file, with -EAGAIN replaced. While a full Btrfs makes a snapshot, it
 * returns that for files with preallocated blocks, and with nodatacow (btrfs_check_nocow_lock() in Linux). */
static inline int file_write_error(int code)
{
	return code == -EAGAIN ? -ENOSPC : code;
}

#endif
