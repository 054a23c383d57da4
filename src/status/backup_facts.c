/* Status values (fact.h) about the daily backups of a node's host, and about their off-site copies. */
#include "../client/backup_status.h"
#include "facts.h"

void facts_of_last_backup(const struct fact_output *out, const struct wire_status *st)
{
	const struct wire_backup_report *r = &st->backup;
	const struct fact facts[] = {
	        {fact_number(st->node_id), .ctl = "node", .overview = "node"},
	        {fact_date(r->good_s), .ctl = "date"},
	        {fact_number(backup_status_age_s(st, r->good_s)), .ctl = "age_seconds",
	         .overview = "age_seconds"},
	        {fact_flag(r->is_encrypted), .ctl = "encrypted"},
	        {fact_flag(r->without_majority), .ctl = "without_majority"},
	        {fact_text(r->file), .ctl = "file"},
	};

	FACTS_PUT(out, facts);
}

/* Returns the backup time `date_s`, or 0 if that time is in the future. A backup with a future time would look recent,
 * so the alert about outdated backups would not fire. */
static struct fact_value date_unless_future(const struct wire_status *st, uint64_t date_s)
{
	return fact_date(backup_status_is_misdated(st, date_s) ? 0 : date_s);
}

static void put_copy(const struct fact_output *out, const struct wire_status *st)
{
	const struct wire_copy_report *r = &st->backup.copy;
	SCOPED(buf_free) struct buf why = {0};
	const bool fails = backup_status_finds(st, BACKUP_COPY_FAILS, &why);
	const struct fact facts[] = {
	        {.ctl = "backup.copy", .is_null = true},
	        {date_unless_future(st, r->good_s),
	         .metric = "raftfs_backup_copy_last_success_seconds",
	         .help = "Unix time of this host's last backup with a verified off-site copy; 0 if "
	                 "there is none, or if that time is in the future."},
	        {fact_date(r->enabled_s), .metric = "raftfs_backup_copy_enabled_since_seconds",
	         .help = "Unix time at which this host enabled off-site copies of its backups; 0 "
	                 "if they are disabled."},
	        {fact_flag(r->enabled_s != 0 && r->error[0] != '\0'),
	         .metric = "raftfs_backup_copy_failing",
	         .help = "1 if this host's last attempt to copy a backup off-site failed."},
	};
	const struct fact details[] = {
	        {fact_number(backup_status_age_s(st, r->good_s)), .ctl = "backup.copy.age_seconds",
	         .is_null = r->good_s == 0},
	        {fact_message((const char *)why.data), .ctl = "backup.copy.error",
	         .is_null = !fails},
	        {fact_text(r->target), .ctl = "backup.copy.target"},
	};

	FACTS_PUT(out, facts);
	if (r->enabled_s != 0)
		FACTS_PUT(out, details);
}

void facts_of_backups(const struct fact_output *out, const struct wire_status *st)
{
	const struct wire_backup_report *r = &st->backup;
	const struct fact facts[] = {
	        {fact_flag(r->enabled_s != 0), .ctl = "backup.enabled"},
	        {fact_date(r->enabled_s), .metric = "raftfs_backup_enabled_since_seconds",
	         .help = "Unix time at which this host's daily backups were enabled; 0 if they are "
	                 "disabled."},
	        {fact_flag(backup_status_is_overdue(st)), .ctl = "backup.overdue"},
	        {.ctl = "backup.last", .is_null = true},
	        {date_unless_future(st, r->good_s), .metric = "raftfs_backup_last_success_seconds",
	         .help = "Unix time of this host's last successful daily backup; 0 if there is "
	                 "none, or if that time is in the future."},
	        {fact_message(r->error), .ctl = "backup.error", .is_null = r->error[0] == '\0'},
	        {fact_flag(r->enabled_s != 0 && r->error[0] != '\0'),
	         .metric = "raftfs_backup_failing",
	         .help = "1 if this host's last daily backup failed."},
	};

	FACTS_PUT(out, facts);
	if (r->good_s != 0 && out->target == FACTS_FOR_CTL) {
		const struct fact_output last = fact_output_in(out, "backup.last");

		facts_of_last_backup(&last, st);
	}
	put_copy(out, st);
}
