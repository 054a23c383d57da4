/* The daily backups of all hosts, as their nodes report them. Ages follow the clock of the node that
 * reports, so the clock of this host does not matter. */
#ifndef RFS_RAFTCTL_CORE_BACKUP_STATUS_H
#define RFS_RAFTCTL_CORE_BACKUP_STATUS_H

#include <jansson.h>
#include "../../client/survey.h"

/* The time between two backups is at most 27 hours. */
#define BACKUP_OVERDUE_S (36u * 3600)

/* The node whose host has made the newest good backup. NULL: no node that answers knows one. */
const struct survey_node *backup_status_newest(const struct survey *s);
/* Whether a host whose node answers has made a good backup within BACKUP_OVERDUE_S. */
bool backup_status_is_recent(const struct survey *s);
/* Whether the daily backups of this node's host are on, but fail or do not run. If so, append the
 * reason to `why`. */
bool backup_status_is_failing(const struct wire_status *st, struct buf *why);

/* Append the age and the place of the newest backup, or why there is none. */
void backup_status_describe(const struct survey *s, struct buf *text);
void backup_status_print(const struct survey *s); /* the lines of `raftctl status` */

json_t *backup_status_newest_json(const struct survey *s);
json_t *backup_status_node_json(const struct wire_status *st);

#endif
