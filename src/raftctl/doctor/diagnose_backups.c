/* Checks the daily backups of all hosts. */
#include "../../base/log.h"
#include "../core/backup_status.h"
#include "advice.h"

static void report_failing_host(struct diagnosis *d, const struct survey_node *n, const char *why)
{
	const struct facts *f = d->facts;
	bool is_urgent = !backup_status_is_recent(f->survey) && !d->explains_no_quorum;

	report_add(d->report, is_urgent ? FINDING_PROBLEM : FINDING_WARNING, "node %llu: %s",
	           ull(n->at.id), why);
	if (!f->has_record || facts_own_node(f, n->at.id) == NULL) {
		advise_doctor_on(d, n);
		return;
	}
	if (n->status.backup.error[0] == '\0')
		advise_host_command(d, "backups on", NULL);
	advise_host_command(d, "backups now",
	                    n->status.backup.error[0] != '\0' ? "after you have removed that cause"
	                                                      : NULL);
}

static void check_own_backups(struct diagnosis *d, const struct wire_backup_report *own)
{
	const struct facts *f = d->facts;

	if (own->enabled_s != 0 && f->is_backup_timer_off) {
		report_add(d->report, FINDING_WARNING, "the timer of the daily backup is off");
		advise_host_command(d, "backups on", NULL);
	} else if (own->enabled_s != 0 && f->lacks_backup_file) {
		report_add(d->report, FINDING_WARNING, "the last backup no longer exists: %s",
		           own->file);
		advise_host_command(d, "backups now", NULL);
	}
}

/* Whether all hosts with a node are known to make no backups. */
static bool are_all_off(const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && (!n->reachable || n->status.backup.enabled_s != 0))
			return false;
	return true;
}

static void check_copies(struct diagnosis *d)
{
	const struct survey *s = d->facts->survey;
	const bool is_urgent = !backup_status_has_recent_copy(s) && !d->explains_no_quorum;
	struct buf text = {0};
	bool fails = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || n->hidden || !backup_status_is_copy_failing(&n->status, &text))
			continue;
		report_add(d->report, is_urgent ? FINDING_PROBLEM : FINDING_WARNING,
		           "node %llu: %s", ull(n->at.id), (const char *)text.data);
		if (facts_own_node(d->facts, n->at.id) == NULL)
			advise_doctor_on(d, n);
		else
			advise_host_command(d, "backups now", "after you have removed the cause");
		buf_clear(&text);
		fails = true;
	}
	if (!(fails && is_urgent) && backup_status_describe_copy(s, &text))
		report_add(d->report, FINDING_OK, "the last copy of a backup: %s",
		           (const char *)text.data);
	buf_free(&text);
}

void diagnose_backups(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	const struct survey_node *own = facts_answer_of(f, f->host.id);
	struct report *r = d->report;
	size_t before = r->n_problems + r->n_warnings;
	struct buf text = {0};

	if (!f->has_record || !f->survey->answered)
		return;
	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++) {
		buf_clear(&text);
		if (n->reachable && !n->hidden && backup_status_is_failing(&n->status, &text))
			report_failing_host(d, n, (const char *)text.data);
		else if (n->reachable && !n->hidden && n->status.backup.enabled_s != 0 &&
		         backup_status_is_misdated(&n->status))
			report_failing_host(d, n,
			                    "the last backup has a date in the future, so a clock "
			                    "was or is wrong");
		else if (n == own)
			check_own_backups(d, &n->status.backup);
	}
	buf_clear(&text);
	backup_status_describe(f->survey, &text);
	if (own != NULL && are_all_off(f->survey)) {
		report_add(r, FINDING_WARNING, "no host makes backups");
		advise_host_command(d, "backups on", NULL);
		advise_host_command(d, "backups now", NULL);
	} else if (r->n_problems + r->n_warnings == before) {
		report_add(r, FINDING_OK, "the last backup: %s", (const char *)text.data);
	}
	buf_free(&text);
	check_copies(d);
}
