/* Records in the cluster that an undo is unfinished, so that running `raftctl undo` again can continue it. */
#ifndef RFS_HISTORY_UNDO_UNDO_MARKS_H
#define RFS_HISTORY_UNDO_UNDO_MARKS_H

#include "../../raftctl/core/output.h"

/* Record that this process is starting a large undo of the command with the number `number`. The mark is a snapshot
 * with a special name, so this does nothing unless the user is an admin. */
void history_mark_unfinished(struct ctl *ctl, uint64_t number);
/* Remove the marks of all unfinished undos of the command with the number `number`. With `only_own`, remove only the
 * mark that this process has made. */
void history_unmark_unfinished(struct ctl *ctl, uint64_t number, bool only_own);
/* Look for an unfinished undo that has made changes at or below `key`. Returns the number of the command that it was
 * undoing, or 0. Sets *is_newest to whether the undo was the last command to change anything there. */
uint64_t history_find_unfinished(struct ctl *ctl, const char *key, bool *is_newest);

#endif
