/* What the daily backups of a host have achieved. raftctl writes this report, and the host's node
 * passes it on in its status and its metrics.
 *
 * The file lies beside the node's directory `dir`, so that it outlasts a rebuild. */
#ifndef RFS_DATADIR_BACKUP_REPORT_H
#define RFS_DATADIR_BACKUP_REPORT_H

#include "../wire/codec.h"

/* If the file is missing or damaged, the report is all zero. */
void backup_report_read(const char *dir, struct wire_backup_report *r);
/* Replace the file atomically. Unless `running` is NULL, *running gets a file descriptor, or -1.
 * Readers ignore r->error until that is closed. So a backup can report in advance that it was
 * killed. */
int backup_report_write(const char *dir, const struct wire_backup_report *r, int *running,
                        struct rfs_err *err);

#endif
