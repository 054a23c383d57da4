/* Creates a data directory from a backup.
 *
 * The files are exactly those of the backup. New changes get higher log indexes than the old cluster has ever used
 * (new_epoch.h).
 *
 * The restored node is the only voter, even if the cluster file lists more nodes. This keeps two nodes that were
 * restored from different backups from forming one cluster. */
#ifndef RFS_DATADIR_RESTORE_H
#define RFS_DATADIR_RESTORE_H

#include "../config/config.h"
#include "../roster/roster.h"
#include "backup_file.h"

/* Create `dir` for node `id` of `cfg` from `file`, the open backup with the name `backup`, and
 * describe the backup in *info. Unless `former` is NULL, it gets the backup's roster, which the caller frees.
 * `dir` is absolute, has no slash at its end, and is empty or does not exist. It appears only when
 * it is complete. If root calls this, the files belong to the owner of the parent directory. Shows
 * its progress if standard error is a terminal.
 * Errors: RFS_ECONFIG: no such node; -EEXIST; those of backup_import(); -errno. */
[[nodiscard]] int datadir_restore(const char *dir, FILE *file, const char *backup,
                                  const struct config *cfg, raft_id id, struct backup_info *info,
                                  struct roster *former, struct rfs_err *err);

#endif
