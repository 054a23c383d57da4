/* Reports what remains of the former cluster after this host has rejoined a restored one (host/state/before_restore.h),
 * and the conflicts that a merge has left. */
#include "../../base/log.h"
#include "../../base/text.h"
#include "advice.h"

static void report_running_node(struct diagnosis *d, const struct former_node *node)
{
	report_add(d->report, FINDING_WARNING,
	           "this cluster was restored from a backup, but a node still runs at the address "
	           "of the old host %s (%s). The old cluster may still accept writes, which this "
	           "cluster does not receive",
	           node->name, node->at.host);
	ADVISE(d, STEP_GET_TOKEN, .role = advice_role_of(node->role),
	       .on.name = d->facts->host.is_witness ? "a server of this cluster" : NULL);
	ADVISE(d, STEP_REJOIN, .on.name = node->at.host);
}

static void report_unmerged_backup(struct diagnosis *d, const struct unmerged_backup *backup)
{
	report_add(d->report, FINDING_WARNING,
	           "this cluster was restored from a backup of log entry %llu, and the newer data "
	           "that this host had is not merged yet. Keep %s until it is merged",
	           ull(backup->common), backup->path);
	ADVISE(d, STEP_MERGE, .backup = backup->path, .after = backup->common);
	report_remark(d->report, "to do without these changes, move the file to another directory");
}

static void report_conflicts(struct report *r, const struct conflict_note *note)
{
	report_add(r, FINDING_WARNING,
	           "the merge of %s left %s. The backup's changes to these files are not in the "
	           "cluster",
	           note->backup, text_count(note->count, "conflict", "conflicts").text);
	report_explained(
	        r, STEP_EXAMINE,
	        report_on_cluster(r, SHELL_LINE("raftctl", "merge", shell_path(note->backup).text,
	                                        "--after", shell_number(note->common).text,
	                                        "--dry-run")),
	        "lists them, on the host that has the backup");
	ONLY_IF(r, IF_CONFLICTS_ARE_RESOLVED);
	report_step(r, STEP_FIX,
	            report_on_cluster(r, SHELL_LITERAL("raftctl split close --conflicts")));
}

void diagnose_restore(struct diagnosis *d)
{
	const struct former_nodes *former = &d->facts->former_nodes;

	for (size_t i = 0; i < former->n; i++)
		if (former->at[i].state == FORMER_RUNS)
			report_running_node(d, &former->at[i]);
	if (d->facts->unmerged_backup.path[0] != '\0')
		report_unmerged_backup(d, &d->facts->unmerged_backup);
	if (d->facts->conflicts.count > 0)
		report_conflicts(d->report, &d->facts->conflicts);
}
