/* The results of a host's daily backups. raftctl writes this report, and the host's node shows it in its status and its
 * metrics.
 *
 * The file is stored next to the node's directory `dir`, so it survives when that directory is replaced. */
#ifndef RFS_DATADIR_BACKUP_REPORT_H
#define RFS_DATADIR_BACKUP_REPORT_H

#include "../wire/codec.h"

/* Read the report of the node in `dir`. If the file is missing or damaged, *r is all zero. */
void backup_report_read(const char *dir, struct wire_backup_report *r);
/* Like backup_report_read(), but for the node's status: an unreadable file is reported as a failed backup. */
void backup_report_read_for_status(const char *dir, struct wire_backup_report *r);
/* Replace the report file atomically.
 *
 * A backup passes `running` at its start, and other callers pass NULL. *running gets a descriptor that locks the file,
 * or -1. Readers ignore r->error while the file is locked. So the backup can write the error "killed" in advance, and
 * readers see that error only if the process dies. */
[[nodiscard]] int backup_report_write(const char *dir, const struct wire_backup_report *r,
                                      int *running, struct rfs_err *err);

#endif
