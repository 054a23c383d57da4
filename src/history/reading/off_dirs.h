/* Finds the directories for which the history is turned off. `raftctl log` and `diff` cannot show the changes in
 * them. */
#ifndef RFS_HISTORY_READING_OFF_DIRS_H
#define RFS_HISTORY_READING_OFF_DIRS_H

#include "../../model/access.h"
#include "../../raftctl/core/output.h"

/* Returns the directory at or above `key` whose history is off, or NULL if there is none. */
const struct access_dir *history_find_off_dir(const struct access_table *t, const char *key);
/* Print on standard error in which directories at, above or below `key` the history is off.
 * Returns an exit code. */
int history_report_off_dirs(struct ctl *ctl, const char *key);

#endif
