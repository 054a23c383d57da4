/* Evaluates the daily backups of all hosts, as their nodes report them. Each age is computed with the clock of the
 * reporting node, so the clock of this host does not matter. */
#ifndef RFS_CLIENT_BACKUP_STATUS_H
#define RFS_CLIENT_BACKUP_STATUS_H

#include "survey.h"

/* A backup is overdue at this age. That leaves a margin, because daily backups are at most 27 hours apart. */
#define BACKUP_OVERDUE_S (36u * 3600)

/* Returns the node whose host has made the newest successful backup, or NULL if no node that answered the survey
 * reports one. */
const struct survey_node *backup_status_newest(const struct survey *s);
/* Whether any node that answered the survey reports a successful backup within BACKUP_OVERDUE_S. */
bool backup_status_is_recent(const struct survey *s);
/* Whether this node's host has daily backups turned on, but has made no successful one within BACKUP_OVERDUE_S. */
bool backup_status_is_overdue(const struct wire_status *st);

/* Returns the node whose host has most recently copied a backup to another site. If no copy has succeeded, returns any
 * node whose host is set up to copy. NULL: no such node answered the survey. */
const struct survey_node *backup_status_newest_copy(const struct survey *s);
/* Whether a backup was copied to another site within BACKUP_OVERDUE_S. */
bool backup_status_has_recent_copy(const struct survey *s);

/* What can be wrong with the backups of a host. `raftctl status`, `raftctl doctor` and the web page all report
 * these. */
enum backup_finding {
	BACKUP_FAILS, /* the daily backup fails, or is overdue */
	BACKUP_MISDATED,
	BACKUP_COPY_FAILS,
	/* The backup directory, or the remote site for the copies, also holds backups of other clusters. */
	BACKUP_FOREIGN,
	BACKUP_FINDINGS
};
/* Whether the backups of this node's host have the problem `what`. If so, append the details to `text`. */
bool backup_status_finds(const struct wire_status *st, enum backup_finding what, struct buf *text);
/* Describe the problem in one sentence that contains no path and no error message. */
const char *backup_finding_summary(enum backup_finding what);
/* Whether `date_s`, the timestamp of a backup or of its copy, is in the future according to the clock of the node that
 * sent `st`. */
bool backup_status_is_misdated(const struct wire_status *st, uint64_t date_s);

/* Returns the seconds since `date_s` according to the clock of the node that sent `st`, or 0 if `date_s` is in the
 * future. */
uint64_t backup_status_age_s(const struct wire_status *st, uint64_t date_s);
/* Append the age `s`, in seconds, as "5 min", "30 hours" or "3 days". */
void backup_status_put_age(struct buf *text, uint64_t s);

/* Append how old the cluster's newest backup is and where it is stored, or else why there is no backup. */
void backup_status_describe(const struct survey *s, struct buf *text);
/* Append the age and the destination of the newest off-site copy of a backup. Returns false if no host makes such
 * copies. */
bool backup_status_describe_copy(const struct survey *s, struct buf *text);

#endif
