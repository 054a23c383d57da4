/* A user may undo one command of a script, and later the whole script with `raftctl undo --job`. This module finds the
 * changes made by the earlier undo, so that they do not count as conflicts. */
#ifndef RFS_HISTORY_UNDO_OWN_UNDOS_H
#define RFS_HISTORY_UNDO_OWN_UNDOS_H

#include "../reading/found.h"

/* Earlier runs of `raftctl undo` may have undone parts of `job`. Find the changes that those runs made. `out` gets one
 * struct history_line for each change, sorted by path and then from old to new. In each line, `from` is the history point
 * before `job` changed that path. Returns an exit code. */
int history_find_undos_of_job(struct ctl *ctl, const struct history_found *job, struct history_found *out);

#endif
