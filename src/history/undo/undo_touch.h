/* The option --touch of `raftctl undo` and `revert`. */
#ifndef RFS_HISTORY_UNDO_UNDO_TOUCH_H
#define RFS_HISTORY_UNDO_UNDO_TOUCH_H

#include "undo.h"

/* Compare the present file `now` with an old version: the inode `old_ino` at the history point `point`. Returns true if
 * the only difference is that `now` has a later mtime. */
bool undo_is_only_touched(struct undo *u, uint64_t point, uint64_t old_ino,
                          const struct fs_attr *now);
/* Whether the present regular file `now` has the same contents as the inode `old_ino` had at the history point `point`.
 * The two files must have the same size. */
bool undo_has_same_contents(struct undo *u, uint64_t point, uint64_t old_ino,
                            const struct fs_attr *now);
/* Set the mtime of the restored files to the current time, and raise *index to the log index of the last of these
 * changes. Returns an exit code. */
int undo_touch_files(struct undo *u, uint64_t *index);

#endif
