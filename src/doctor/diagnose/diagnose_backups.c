/* Checks the daily backups of all hosts, and looks for data that this host still has from an earlier membership. */
#include "../../base/log.h"
#include "../../client/backup_status.h"
#include "advice.h"

/* Report a fault in the backups of node `n`. It is only a warning if the cluster has a recent backup or copy anyway, or
 * if a missing quorum explains it. Returns whether it was reported as a problem. */
static bool report_finding(struct diagnosis *d, const struct survey_node *n,
                           enum backup_finding what, const char *details)
{
	const struct facts *f = d->facts;
	const bool has_recent = what == BACKUP_COPY_FAILS ? backup_status_has_recent_copy(f->survey)
	                                                  : backup_status_is_recent(f->survey);
	const bool is_urgent = !has_recent && !d->explains_no_quorum;

	report_add(d->report, is_urgent ? FINDING_PROBLEM : FINDING_WARNING, "node %llu: %s",
	           ull(n->at.id), details);
	if (facts_own_node(f, n->at.id) == NULL) {
		advise_doctor_on(d, n);
	} else if (what == BACKUP_COPY_FAILS || what == BACKUP_FOREIGN ||
	           n->status.backup.error[0] != '\0') {
		advise_host_command(d, SHELL_LITERAL("raftctl backups now"),
		                    "run this after fixing the cause");
	} else {
		advise_host_command(d, SHELL_LITERAL("raftctl backups on"), NULL);
		advise_host_command(d, SHELL_LITERAL("raftctl backups now"), NULL);
	}
	return is_urgent;
}

/* Report if this host's backup disk is not mounted, its timer is off, or its last backup was deleted. Returns true if all
 * is well. */
static bool check_own_backups(struct diagnosis *d, const struct wire_backup_report *own)
{
	const struct facts *f = d->facts;

	if (f->backup_volume_err.code != 0) {
		report_add(d->report, FINDING_PROBLEM, "%s", f->backup_volume_err.msg);
		report_task(d->report, STEP_FIX,
		            "mount that disk, or choose another directory with 'raftctl backups on "
		            "--backup-dir'");
		advise_host_command(d, SHELL_LITERAL("raftctl backups now"), NULL);
	} else if (own->enabled_s != 0 && f->is_backup_timer_off) {
		report_add(d->report, FINDING_WARNING,
		           "the daily backup timer is stopped or disabled");
		advise_host_command(d, SHELL_LITERAL("raftctl backups on"), NULL);
	} else if (own->enabled_s != 0 && f->lacks_backup_file) {
		report_add(d->report, FINDING_WARNING, "the last backup no longer exists: %s",
		           own->file);
		advise_host_command(d, SHELL_LITERAL("raftctl backups now"), NULL);
	} else {
		return true;
	}
	return false;
}

/* Whether all hosts with a node are known to make no backups. */
static bool are_all_off(const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && (!n->reachable || n->status.backup.enabled_s != 0))
			return false;
	return true;
}

static void report_old_data(const struct old_data *old, bool has_conflicts, struct report *r)
{
	for (size_t i = 0; i < old->n; i++) {
		SCOPED(buf_free) struct buf text = {0};

		old_data_describe(&old->items[i], &text);
		report_add(r, FINDING_WARNING, "%s", (const char *)text.data);
		report_step(r, STEP_EXAMINE, SHELL_LINE("ls", "-l", old->items[i].dir));
		if (!old->items[i].may_need_merge && !has_conflicts) {
			ONLY_IF(r, IF_OLD_DATA_IS_NOT_NEEDED);
			report_step(r, STEP_FIX, old_data_delete_command(&old->items[i]));
		}
	}
	if (old->code != 0)
		report_add(r, FINDING_SKIPPED, "cannot search this host for old backups: %s",
		           rfs_strerror(old->code));
}

void diagnose_backups(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct survey_node *own = facts_answer_of(f, f->host.id);
	struct report *r = d->report;
	bool is_backup_bad = false, is_copy_bad = false;
	SCOPED(buf_free) struct buf text = {0};

	report_old_data(&f->old_data, f->conflicts.count > 0, r);
	if (!f->has_record || f->host.is_witness || !f->survey->answered)
		return;
	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++) {
		for (enum backup_finding what = 0; what < BACKUP_FINDINGS; what++) {
			bool is_urgent;

			buf_clear(&text);
			if (!n->reachable || n->hidden ||
			    !backup_status_finds(&n->status, what, &text))
				continue;
			is_urgent = report_finding(d, n, what, (const char *)text.data);
			is_backup_bad |= what == BACKUP_FAILS || what == BACKUP_MISDATED;
			is_copy_bad |= what == BACKUP_COPY_FAILS && is_urgent;
		}
	}
	if (own != NULL && !is_backup_bad)
		is_backup_bad = !check_own_backups(d, &own->status.backup);
	buf_clear(&text);
	backup_status_describe(f->survey, &text);
	if (own != NULL && are_all_off(f->survey)) {
		report_add(r, FINDING_WARNING, "no host has daily backups enabled");
		advise_host_command(d, SHELL_LITERAL("raftctl backups on"), NULL);
		advise_host_command(d, SHELL_LITERAL("raftctl backups now"), NULL);
	} else if (!is_backup_bad && backup_status_newest(f->survey) == NULL && own != NULL &&
	           own->status.backup.enabled_s != 0) {
		report_add(r, FINDING_OK,
		           "daily backups are enabled; the first one has not run yet");
	} else if (!is_backup_bad) {
		report_add(r, FINDING_OK, "last backup: %s", (const char *)text.data);
	}
	buf_clear(&text);
	if (!is_copy_bad && backup_status_describe_copy(f->survey, &text))
		report_add(r, FINDING_OK, "last off-site copy: %s", (const char *)text.data);
}
