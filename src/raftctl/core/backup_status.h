/* The daily backups of all hosts, as text and as JSON. */
#ifndef RFS_RAFTCTL_CORE_BACKUP_STATUS_H
#define RFS_RAFTCTL_CORE_BACKUP_STATUS_H

#include <jansson.h>
#include "../../client/backup_status.h"

/* Append the age and the place of the newest backup, or why there is none. */
void backup_status_describe(const struct survey *s, struct buf *text);
/* The same for the newest copy at another site. Returns false if no host makes copies. */
bool backup_status_describe_copy(const struct survey *s, struct buf *text);
void backup_status_print(const struct survey *s); /* the lines of `raftctl status` */

json_t *backup_status_newest_json(const struct survey *s);
json_t *backup_status_node_json(const struct wire_status *st);

#endif
