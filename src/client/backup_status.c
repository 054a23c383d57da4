/* Finds the newest backup of the cluster, and the hosts whose backups fail. */
#include "backup_status.h"

#include <inttypes.h>

uint64_t backup_status_age_s(const struct wire_status *st, uint64_t date_s)
{
	return st->date_ms / 1000 > date_s ? st->date_ms / 1000 - date_s : 0;
}

void backup_status_put_age(struct buf *text, uint64_t s)
{
	if (s < 60)
		buf_printf(text, "less than 1 min");
	else if (s < 2 * 3600)
		buf_printf(text, "%" PRIu64 " min", s / 60);
	else if (s < 48 * 3600)
		buf_printf(text, "%" PRIu64 " hours", s / 3600);
	else
		buf_printf(text, "%" PRIu64 " days", s / 86400);
}

/* A timestamp far in the future comes from a wrong clock. Return 1 instead, so that the timestamp is treated as very
 * old. */
static uint64_t trusted_date_s(const struct wire_status *st, uint64_t date_s)
{
	return date_s <= st->date_ms / 1000 + BACKUP_OVERDUE_S ? date_s : 1;
}

static uint64_t good_date_s(const struct survey_node *n)
{
	return n != NULL ? trusted_date_s(&n->status, n->status.backup.good_s) : 0;
}

const struct survey_node *backup_status_newest(const struct survey *s)
{
	const struct survey_node *newest = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && good_date_s(n) > good_date_s(newest))
			newest = n;
	return newest;
}

bool backup_status_is_recent(const struct survey *s)
{
	const struct survey_node *n = backup_status_newest(s);

	return n != NULL && backup_status_age_s(&n->status, good_date_s(n)) <= BACKUP_OVERDUE_S;
}

bool backup_status_is_overdue(const struct wire_status *st)
{
	const struct wire_backup_report *r = &st->backup;

	return r->enabled_s != 0 &&
	       backup_status_age_s(st, trusted_date_s(st, r->enabled_s)) > BACKUP_OVERDUE_S &&
	       backup_status_age_s(st, r->good_s) > BACKUP_OVERDUE_S;
}

static bool is_failing(const struct wire_status *st, struct buf *why)
{
	const struct wire_backup_report *r = &st->backup;
	const uint64_t enabled_s = trusted_date_s(st, r->enabled_s);

	if (r->enabled_s != 0 && r->error[0] != '\0') {
		buf_printf(why, "the last attempt failed ");
		backup_status_put_age(why, backup_status_age_s(st, r->tried_s));
		buf_printf(why, " ago: %s", r->error);
		return true;
	}
	if (!backup_status_is_overdue(st))
		return false;
	buf_printf(why, "the daily backup has not run for ");
	backup_status_put_age(
	        why, backup_status_age_s(st, r->good_s > enabled_s ? r->good_s : enabled_s));
	return true;
}

/* ---- the copies at another site ---- */

static uint64_t copy_date_s(const struct survey_node *n)
{
	return n != NULL ? trusted_date_s(&n->status, n->status.backup.copy.good_s) : 0;
}

const struct survey_node *backup_status_newest_copy(const struct survey *s)
{
	const struct survey_node *newest = NULL;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && n->status.backup.copy.enabled_s != 0 &&
		    (newest == NULL || copy_date_s(n) > copy_date_s(newest)))
			newest = n;
	return newest;
}

static bool is_recent_date(const struct wire_status *st, uint64_t date_s)
{
	return date_s != 0 &&
	       backup_status_age_s(st, trusted_date_s(st, date_s)) <= BACKUP_OVERDUE_S;
}

bool backup_status_has_recent_copy(const struct survey *s)
{
	const struct survey_node *n = backup_status_newest_copy(s);

	return n != NULL && is_recent_date(&n->status, n->status.backup.copy.good_s);
}

static bool is_copy_failing(const struct wire_status *st, struct buf *why)
{
	const struct wire_copy_report *r = &st->backup.copy;

	if (r->enabled_s == 0)
		return false;
	if (r->error[0] != '\0')
		buf_printf(why, "copying the backup to %s failed: %s", r->target, r->error);
	else if (!is_recent_date(st, r->enabled_s) && !is_recent_date(st, r->good_s))
		buf_printf(why, "no backup from the last %u hours was copied to %s",
		           BACKUP_OVERDUE_S / 3600, r->target);
	else
		return false;
	return true;
}

/* ---- problems to report ---- */

bool backup_status_is_misdated(const struct wire_status *st, uint64_t date_s)
{
	return date_s > st->date_ms / 1000 + BACKUP_CLOCK_SLACK_S;
}

static bool has_foreign(const struct wire_backup_report *r, struct buf *text)
{
	const bool is_remote = r->copy.enabled_s != 0 && r->copy.foreign > 0;
	const uint64_t n = is_remote ? r->copy.foreign : r->foreign;

	if (r->enabled_s == 0 || n == 0)
		return false;
	buf_printf(text,
	           "%s has %" PRIu64
	           " backup%s of other clusters. If such a cluster was lost and is not restored "
	           "yet, restore it. Otherwise move its backups elsewhere",
	           is_remote ? r->copy.target : "the backup directory", n, n == 1 ? "" : "s");
	return true;
}

bool backup_status_finds(const struct wire_status *st, enum backup_finding what, struct buf *text)
{
	switch (what) {
	case BACKUP_FAILS: return is_failing(st, text);
	case BACKUP_COPY_FAILS: return is_copy_failing(st, text);
	case BACKUP_FOREIGN: return has_foreign(&st->backup, text);
	case BACKUP_MISDATED:
		if (st->backup.enabled_s == 0 || !backup_status_is_misdated(st, st->backup.good_s))
			break;
		buf_printf(text, "the last backup has a timestamp in the future, so a system clock "
		                 "was or is wrong");
		return true;
	case BACKUP_FINDINGS: break;
	}
	return false;
}

const char *backup_finding_summary(enum backup_finding what)
{
	static const char *const summaries[BACKUP_FINDINGS] = {
	        [BACKUP_FAILS] = "The daily backup fails",
	        [BACKUP_MISDATED] = "The last backup has a date in the future",
	        [BACKUP_COPY_FAILS] = "Copying the daily backup fails",
	        [BACKUP_FOREIGN] = "Backups of other clusters were found",
	};

	return summaries[what];
}

/* ---- the newest backup and its copy, in words ---- */

static void put_age_of(struct buf *text, const struct wire_status *st, uint64_t date_s)
{
	if (backup_status_is_misdated(st, date_s)) {
		buf_printf(text, "of unknown age, because its timestamp is in the future");
		return;
	}
	backup_status_put_age(text, backup_status_age_s(st, date_s));
	buf_printf(text, " ago");
}

void backup_status_describe(const struct survey *s, struct buf *text)
{
	const struct survey_node *newest = backup_status_newest(s);
	bool is_enabled = false, is_unknown = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		is_enabled |= n->reachable && n->status.backup.enabled_s != 0;
		is_unknown |= !n->reachable && !n->hidden;
	}
	if (newest != NULL) {
		const struct wire_status *st = &newest->status;

		put_age_of(text, st, st->backup.good_s);
		buf_printf(text, ", on node %" PRIu64 ": %s%s", st->node_id, st->backup.file,
		           st->backup.without_majority
		                   ? "; it was made without a majority, and may be missing changes"
		                   : "");
	} else {
		buf_printf(text, is_enabled ? "none yet" : "none recorded");
	}
	if (!is_enabled)
		buf_printf(text, "; daily backups are off");
	if (is_unknown)
		buf_printf(text, " (according to the nodes that respond)");
}

bool backup_status_describe_copy(const struct survey *s, struct buf *text)
{
	const struct survey_node *n = backup_status_newest_copy(s);
	const struct wire_copy_report *r;

	if (n == NULL)
		return false;
	r = &n->status.backup.copy;
	if (r->good_s == 0)
		buf_printf(text, "none yet");
	else
		put_age_of(text, &n->status, r->good_s);
	buf_printf(text, ", from node %" PRIu64 " to %s", n->status.node_id, r->target);
	return true;
}
