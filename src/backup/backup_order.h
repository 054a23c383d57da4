/* Determines which backups in a directory have the newest data. The timestamps in their names are not enough for that,
 * because they may come from a wrong clock.
 *
 * Within one cluster, the backup with the higher log index is newer. The index is in the first chunk of a backup. A
 * daily backup also has it in an extended attribute, which can be read without decrypting the backup. Backups of
 * different clusters, and those whose index cannot be read, are ordered by their timestamps. */
#ifndef RFS_BACKUP_BACKUP_ORDER_H
#define RFS_BACKUP_BACKUP_ORDER_H

#include "backup_dir.h"

/* Set name->index from the backup's extended attribute, or else from its contents. For the contents of an encrypted
 * backup, `key` must need no passphrase or plugin. */
void backup_order_read_index(const char *dir, struct backup_name *name, int key);
/* Sort `list`, the backups in `dir`, so that the newest data comes first. `key` is a private key from
 * age_open_identity() for reading encrypted backups, or -1. */
void backup_order_sort(const char *dir, struct backup_list *list, int key);

/* Record the log index of the new backup `made`. Then delete the oldest backups that have the same CLUSTER@HOST part
 * `maker`, so that `keep` remain. `made` is never deleted, nor is the newest backup that a majority of the nodes has
 * confirmed. */
[[nodiscard]] int backup_order_add(const char *dir, const char *maker,
                                   const struct backup_name *made, uint64_t keep,
                                   struct rfs_err *err);

#endif
