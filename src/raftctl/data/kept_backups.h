/* The directories in which `raftctl leave` has left backups behind. The command deletes the settings of
 * the host, so it writes the directories to a file in their place: one on each line, the latest first. */
#ifndef RFS_RAFTCTL_DATA_KEPT_BACKUPS_H
#define RFS_RAFTCTL_DATA_KEPT_BACKUPS_H

#include <limits.h>
#include <stddef.h>
#include "../../base/err.h"

#define KEPT_BACKUPS_FILE "kept-backups"
#define KEPT_BACKUPS_MAX  8u

struct kept_backups {
	char dirs[KEPT_BACKUPS_MAX][PATH_MAX];
	size_t n;
};

/* Read the file in `settings_dir`. If that fails, the list is empty. */
void kept_backups_read(struct kept_backups *kept, const char *settings_dir);
/* Make the absolute path `dir` the first line of that file. An error leaves the file as it was. */
int kept_backups_add(const char *settings_dir, const char *dir, struct rfs_err *err);

#endif
