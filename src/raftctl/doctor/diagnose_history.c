/* Reports a history that cannot keep the newest changes. */
#include "../core/output.h"
#include "advice.h"

void diagnose_history(struct diagnosis *d)
{
	const struct wire_status *st = ctl_newest_status(d->facts->survey);

	if (st != NULL && st->history.is_full) {
		report_add(d->report, FINDING_WARNING,
		           "the history is full, and keeps no new versions");
		report_step(d->report,
		            "raftctl history  # then delete snapshots, or raise --bytes");
	}
	if (st != NULL && st->history.lost_ns != 0) {
		const struct ctl_history_loss loss = ctl_history_loss(&st->history);

		report_add(d->report, FINDING_WARNING, "%s", loss.what);
		report_step(d->report, "raftctl log --since 1d  # shows the files. If you need "
		                       "them, get them from a backup");
		report_step(d->report, "%s  # for the next time", loss.command);
	}
}
