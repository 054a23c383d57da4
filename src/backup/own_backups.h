/* Finds the daily backups that this host has of its own cluster. `cluster_file` is as for config_find(). */
#ifndef RFS_BACKUP_OWN_BACKUPS_H
#define RFS_BACKUP_OWN_BACKUPS_H

#include "backup_dir.h"
#include "backup_plan.h"

/* Load this host's settings for daily backups, if it has any, but not their public keys. */
[[nodiscard]] int own_backups_load_plan(const char *cluster_file, struct backup_plan *plan,
                                        struct rfs_err *err);
/* Make up the name of a backup of this host's cluster, for backup_names_share_cluster(). Returns false if `raftctl init`
 * or `join` has not set up this host. */
bool own_backups_name(const char *cluster_file, struct backup_name *name);

struct newest_backup {
	char path[BACKUP_DIR_BYTES + NAME_MAX + 1];
	uint64_t index; /* of its last log entry; 0: there is no such backup */
};

/* `read_index` is backup_dir_read_index(), or a function that can also read the file's contents. */
void own_backups_find_newest(const char *cluster_file,
                             void (*read_index)(const char *dir, struct backup_name *name),
                             struct newest_backup *found);

#endif
