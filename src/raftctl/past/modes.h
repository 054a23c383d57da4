/* The directories that have their own mode of the history. */
#ifndef RFS_RAFTCTL_PAST_MODES_H
#define RFS_RAFTCTL_PAST_MODES_H

#include "../core/ctl.h"

/* The directory at or above `key` whose history is off; NULL: there is none. */
const struct access_dir *past_find_off_dir(const struct access_table *t, const char *key);
/* Why the history will not keep the `bytes` of the file `key`; NULL: it will. `mode` is that of the whole
 * tree. Call ctl_past_status() first. */
const char *past_find_loss(const struct ctl *ctl, const struct access_table *t, enum past_mode mode,
                           const char *key, uint64_t bytes);
/* Print on standard error in which directories at, above or below `key` the history is off.
 * Returns an exit code. */
int past_report_off_dirs(struct ctl *ctl, const char *key);

#endif
