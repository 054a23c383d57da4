/* Orders the backups of a directory by their data, because their dates may come from a wrong clock.
 *
 * Within one cluster, the backup with the higher log index is newer. The index is in the first chunk
 * of a backup. A daily backup also has it in an extended attribute, which needs no private key.
 * Backups of different clusters, and those whose index cannot be read, are ordered by their dates. */
#ifndef RFS_RAFTCTL_DATA_BACKUP_ORDER_H
#define RFS_RAFTCTL_DATA_BACKUP_ORDER_H

#include "backup_dir.h"

/* Sort the list of `dir`, the newest data first. `key` is from age_open_identity(), or -1. */
void backup_order_sort(const char *dir, struct backup_list *list, int key);

/* Record made->index for the new backup `made`. Then delete the oldest backups of `maker`, so that
 * `keep` remain. `made` always remains, and so does the newest one that a majority has confirmed. */
int backup_order_add(const char *dir, const char *maker, const struct backup_name *made,
                     uint64_t keep, struct rfs_err *err);

#endif
