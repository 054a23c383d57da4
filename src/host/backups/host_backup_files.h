/* Reads and writes two files for this host's daily backups: the settings, and the report with the result of the last
 * backup. */
#ifndef RFS_HOST_BACKUPS_HOST_BACKUP_FILES_H
#define RFS_HOST_BACKUPS_HOST_BACKUP_FILES_H

#include "../../wire/codec.h"
#include "../../backup/backup_plan.h"
#include "../state/host.h"

#define HOST_MAKER_BYTES (2 * CERT_WORD_MAX + 11)
/* Write the part of a backup's file name that identifies this cluster and host, CLUSTER@HOST~ID, to `maker`. Fails if
 * the host's roster file, which has the cluster's id, cannot be read. */
[[nodiscard]] int host_backup_maker(const struct host *h, char maker[HOST_MAKER_BYTES],
                                    struct rfs_err *err);

/* Load this host's backup settings, or the defaults if it has none. The caller frees plan->recipients, also after an
 * error. */
[[nodiscard]] int host_backups_load(const struct host *h, struct backup_plan *plan,
                                    struct rfs_err *err);
[[nodiscard]] int host_backups_save(const struct host *h, const struct backup_plan *plan,
                                    struct rfs_err *err);
[[nodiscard]] int host_backups_set_dir(struct backup_plan *plan, const char *dir,
                                       struct rfs_err *err);

/* Returns the default directory for backups, which is either a constant or is written to `path`. */
const char *host_backups_default_dir(const struct host *h, char path[PATH_MAX]);

/* Read or write the file from which the node learns the result of the last backup (datadir/backup_report.h). The file
 * is written as the node's user. */
void host_backups_read_report(const struct host *h, struct wire_backup_report *r);
[[nodiscard]] int host_backups_write_report(const struct host *h,
                                            const struct wire_backup_report *r, int *running,
                                            struct rfs_err *err);

#endif
