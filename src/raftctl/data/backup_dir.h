/* A directory of daily backups. Several hosts and clusters may share one. A backup has the name
 *
 *   20261226T031500Z-CLUSTER@HOST[.no-majority].backup[.age]
 *
 * which begins with its date, so that names sort by age. CLUSTER@HOST is its maker. */
#ifndef RFS_RAFTCTL_DATA_BACKUP_DIR_H
#define RFS_RAFTCTL_DATA_BACKUP_DIR_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include "../../base/err.h"

/* An unfinished backup has its final name, this text, and random characters. */
#define BACKUP_PARTIAL ".partial"

struct backup_name {
	char text[NAME_MAX + 1];
	bool without_majority, is_encrypted, is_partial;
};

/* Fill in name->text from the other fields. */
void backup_name_format(struct backup_name *name, const char *maker, uint64_t date_s);

struct backup_list {
	struct backup_name *at; /* the newest first; the caller frees it */
	size_t n, cap;
};
/* List the backups of `maker`, or all if it is NULL. `list` is all zero at first. */
int backup_dir_list(const char *dir, const char *maker, struct backup_list *list,
                    struct rfs_err *err);
/* Get the path of the newest finished backup. Errors: -ENOENT: there is none; -errno. */
int backup_dir_newest(const char *dir, char path[PATH_MAX], struct rfs_err *err);

int backup_dir_delete_partial(const char *dir, const char *maker, struct rfs_err *err);
/* Delete the oldest backups of `maker`, so that `keep` remain, counting the new one, `made`. That one
 * always remains, whatever the clock says, and so does the newest one that a majority has confirmed. */
int backup_dir_prune(const char *dir, const char *maker, const struct backup_name *made,
                     uint64_t keep, struct rfs_err *err);

#endif
