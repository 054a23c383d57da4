/* The saved copies in the data directory of a host without a node. They contain the files unencrypted, so none stays
 * without a mount that uses it.
 *
 *   saved/mounts/PATH/   the copy of the further mount at /PATH, if that has read=available
 *   saved/copy           the *old copy*: up to release 1.3.0, the main mount kept one too */
#ifndef RFS_HOST_STATE_HOST_SAVED_COPIES_H
#define RFS_HOST_STATE_HOST_SAVED_COPIES_H

#include "host.h"

/* Write the directory for the copy of the further mount at `mount` to `dir`, and return `dir`. */
char *host_saved_copy_path(const struct host *h, const char *mount, char dir[PATH_MAX]);
/* Delete that directory, if it exists. The mount must have stopped. */
[[nodiscard]] int host_delete_saved_copy(const struct host *h, const char *mount,
                                         struct rfs_err *err);

/* Whether the old copy exists, and no running mount uses it. */
bool host_has_unused_old_copy(const struct host *h);
/* Delete the old copy, unless a running mount uses it. A failure is only a warning. */
void host_delete_old_copy(const struct host *h);

#endif
