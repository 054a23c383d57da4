/* The daily backups of all hosts, as text and as JSON. */
#ifndef RFS_RAFTCTL_CORE_BACKUP_STATUS_H
#define RFS_RAFTCTL_CORE_BACKUP_STATUS_H

#include <jansson.h>
#include "../../client/backup_status.h"

/* Append the lines about backups in the output of `raftctl status`. */
void backup_status_put_lines(const struct survey *s, struct buf *out);

json_t *backup_status_newest_json(const struct survey *s);

#endif
