/* The directories in which a host has left backups behind, after `raftctl leave` or a change of --backup-dir. A file
 * next to the host's settings lists them, one per line, with the most recent first. */
#ifndef RFS_BACKUP_KEPT_BACKUPS_H
#define RFS_BACKUP_KEPT_BACKUPS_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include "../base/err.h"

#define KEPT_BACKUPS_FILE "kept-backups"
#define KEPT_BACKUPS_MAX  32u

struct kept_backups {
	char dirs[KEPT_BACKUPS_MAX][PATH_MAX];
	size_t n;
};

/* Read the list of directories from KEPT_BACKUPS_FILE in `settings_dir`. If that fails, the list is empty. */
void kept_backups_read(struct kept_backups *kept, const char *settings_dir);
/* Like kept_backups_read(), for the directory of `cluster_file`. Leaves out the directories that no longer
 * have backups. A directory that cannot be read within `timeout_ms` stays in the list. */
void kept_backups_find(struct kept_backups *kept, const char *cluster_file, uint64_t timeout_ms);
/* Make the absolute path `dir` the first line of KEPT_BACKUPS_FILE. An error leaves the file as it was. */
[[nodiscard]] int kept_backups_add(const char *settings_dir, const char *dir, struct rfs_err *err);

#endif
