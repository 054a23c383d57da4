/* The daily backups of all hosts, as text and as JSON. */
#ifndef RFS_RAFTCTL_CORE_BACKUP_STATUS_H
#define RFS_RAFTCTL_CORE_BACKUP_STATUS_H

#include <jansson.h>
#include "../../client/backup_status.h"

/* Append how old the cluster's newest backup is and where it is stored, or else why there is no backup. */
void backup_status_describe(const struct survey *s, struct buf *text);
/* Append the age and the destination of the newest off-site copy of a backup. Returns false if no host makes such
 * copies. */
bool backup_status_describe_copy(const struct survey *s, struct buf *text);
/* Print the lines about backups in the output of `raftctl status`. */
void backup_status_print(const struct survey *s);

json_t *backup_status_newest_json(const struct survey *s);

#endif
