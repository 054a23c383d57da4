/* Detects *drift*: changes that other programs make to the files that sync has put into the local directory DIR.
 * Changes that happen during the user's reload command (--exec) are considered intentional, and are kept. */
#ifndef RFS_SYNC_DIRECTORY_DRIFT_H
#define RFS_SYNC_DIRECTORY_DRIFT_H

#include "view.h"

/* Returns 0 if the local directory still contains the files of the stored version `copy`. Otherwise `err` names a file
 * that differs. */
[[nodiscard]] int drift_check(struct view *v, uint64_t copy, struct rfs_err *err);
/* Whether the local directory matches the stored version `copy` exactly: drift_check() succeeds, and there is no extra
 * file that sync would remove when it loads that version. */
bool drift_is_absent(struct view *v, uint64_t copy);
/* Call this after each run of the user's reload command, to accept the changes that the command made to the local
 * directory. If the command emptied or removed that directory, this function restores the files. Returns -ECANCELED if
 * the directory was removed, because the service then started without its files. */
[[nodiscard]] int drift_note_reload(struct view *v, uint64_t copy, struct rfs_err *err);
/* Call this when sync starts. Returns true if the last run of the reload command modified the local directory, and
 * nothing has changed there since. sync then keeps those modifications, instead of reverting them as local edits. */
bool drift_recall_reload(struct view *v, uint64_t copy);

#endif
