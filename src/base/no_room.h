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

#endif
