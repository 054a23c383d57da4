/* Converts a local directory DIR that was synced by release 1.1.0 to the current layout, while the service keeps
 * running. The state directory (state.h) of that release contains:
 *
 *   report                  this host's status report
 *   copy-N                  the stored version N, as a plain directory tree
 *   sum-N, key, made, top   *notes*: symbolic links whose targets store two numbers
 *   lock                    the lock file, which the conversion turns into the state file
 *
 * If DIR was synced in place, each DIR/NAME is a symbolic link to .raftctl-sync-now/NAME. .raftctl-sync-now is in turn
 * a link to .raftctl-sync-a or .raftctl-sync-b.
 *
 * The conversion counts as unfinished as long as `lock` exists. Renaming `lock` is the last step, so the conversion is
 * repeated after a crash. */
#ifndef RFS_SYNC_DIRECTORY_MIGRATE_H
#define RFS_SYNC_DIRECTORY_MIGRATE_H

#include "view.h"

bool migrate_is_due(const struct state_dir *s);
/* Convert the local directory and its state from the layout of release 1.1.0. The caller must hold the lock
 * STATE_WRITER. Errors: -errno. */
[[nodiscard]] int migrate_dir(struct view *v);
/* Read this host's status report, as release 1.1.0 stored it, into v->copies.report. Converts nothing. */
[[nodiscard]] int migrate_read_report(struct view *v);

#endif
