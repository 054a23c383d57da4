/* A directory of daily backups (backup_dir.h) that rclone reaches. `remote` is its NAME:PATH. */
#ifndef RFS_RAFTCTL_DATA_BACKUP_REMOTE_H
#define RFS_RAFTCTL_DATA_BACKUP_REMOTE_H

#include "backup_dir.h"
#include "rclone.h"

char *backup_remote_path(const char *remote, const char *name); /* the caller frees it */

/* Copy the file `path` to `name`. The copy gets this name only after it was read back and compared.
 * First deletes the unfinished copies of `maker`. */
int backup_remote_send(const struct rclone *r, const char *remote, const char *maker,
                       const char *path, const struct backup_name *name, struct rfs_err *err);
/* Delete the copies of `maker` with the oldest dates: see backup_list_select_expired(). */
int backup_remote_expire(const struct rclone *r, const char *remote, const char *maker,
                         const struct backup_name *made, uint64_t keep, struct rfs_err *err);
/* Check that a file can be created and deleted. *is_local: it has appeared at PATH on this host. */
int backup_remote_probe(const struct rclone *r, const char *remote, const char *maker,
                        bool *is_local, struct rfs_err *err);

/* Download into the directory `dir`. If `remote` is a file, the copy is BACKUP_REMOTE_FILE, and `list`
 * stays empty. Otherwise `list` gets all backups, and those that may have the newest data are
 * downloaded: the last one that a majority has confirmed, and all later ones. */
#define BACKUP_REMOTE_FILE "backup"
int backup_remote_fetch(const struct rclone *r, const char *remote, const char *dir,
                        struct backup_list *list, struct rfs_err *err);

#endif
