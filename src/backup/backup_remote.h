/* Works on a directory of daily backups (backup_dir.h) at another site, through rclone. The parameter `remote` names
 * that directory as NAME:PATH. */
#ifndef RFS_BACKUP_BACKUP_REMOTE_H
#define RFS_BACKUP_BACKUP_REMOTE_H

#include "backup_dir.h"
#include "rclone.h"

/* Returns the path of the file `name` in the directory `remote`. The caller frees it. */
char *backup_remote_path(const char *remote, const char *name);

/* List the finished backups in `remote`. `list` must be zeroed before the call. Errors: -ENOTDIR if `remote` is a file,
 * and those of rclone_run(). */
[[nodiscard]] int backup_remote_list(const struct rclone *r, const char *remote,
                                     struct backup_list *list, struct rfs_err *err);
/* Delete the backups in `list` from the remote directory. */
[[nodiscard]] int backup_remote_delete(const struct rclone *r, const char *remote,
                                       const struct backup_list *list, struct rfs_err *err);
/* Delete the unfinished uploads whose names have the CLUSTER@HOST part `maker`. */
[[nodiscard]] int backup_remote_delete_partial(const struct rclone *r, const char *remote,
                                               const char *maker, struct rfs_err *err);

/* Upload the file `path` as `name`, read the copy back, and compare it. With `may_rename`, the copy has a
 * temporary name until the comparison has succeeded. */
[[nodiscard]] int backup_remote_send(const struct rclone *r, const char *remote, const char *path,
                                     const struct backup_name *name, bool may_rename,
                                     struct rfs_err *err);

struct backup_remote_traits {
	/* The remote is really a directory on this host: the test file appeared in the local file system. */
	bool is_local;
	bool deletes;
};
/* Test the remote: create an empty file, list the directory, and try to delete the file. Fails if creating
 * or listing fails. */
[[nodiscard]] int backup_remote_probe(const struct rclone *r, const char *remote,
                                      struct backup_remote_traits *traits, struct rfs_err *err);

/* Download the file `from` to the file `to`. */
[[nodiscard]] int backup_remote_download(const struct rclone *r, const char *from, const char *to,
                                         struct rfs_err *err);
/* Download into `dir` those backups of `list` that may have the newest data. These are the latest backup that a
 * majority of the nodes has confirmed, and all that were made after it. */
[[nodiscard]] int backup_remote_download_newest(const struct rclone *r, const char *remote,
                                                const struct backup_list *list, const char *dir,
                                                struct rfs_err *err);

#endif
