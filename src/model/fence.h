/* The *fence* of a change (fs_op.fence) says what its mount knows about its own locks. A mount learns of a lost lock too
 * late to stop the holder. So the nodes refuse a change with RFS_ELOCKLOST if the mount has missed a loss. The mount then
 * finds out which programs are affected, and repeats the changes of all others.
 *
 * A fence and the data of that refusal are both lists of *marks*:
 *   - The first mark of a fence has the inode 0, and the index of the last LOCK_BREAK that the mount knows, or 0.
 *   - Each further mark names a file with shared locks that the mount has granted itself, and their token. Such a lock
 *     is lost if another session has locked bytes of the file exclusively since.
 *   - A mark of the refusal names a file whose locks were broken, and the index of that entry. The inode 0 means all
 *     files. */
#ifndef RFS_MODEL_FENCE_H
#define RFS_MODEL_FENCE_H

#include "../base/buf.h"

#define FENCE_BYTES_MAX 6000u /* enough for each file that a mount can lock itself */

struct fence_mark {
	uint64_t ino, index;
};

static inline void fence_mark_put(struct buf *b, struct fence_mark mark)
{
	buf_put_varint(b, mark.ino);
	buf_put_varint(b, mark.index);
}

/* Returns false at the end of the list, or if it is cut off. */
static inline bool fence_mark_next(struct reader *in, struct fence_mark *mark)
{
	if (reader_left(in) == 0)
		return false;
	mark->ino = reader_varint(in);
	mark->index = reader_varint(in);
	return !in->bad;
}

#endif
