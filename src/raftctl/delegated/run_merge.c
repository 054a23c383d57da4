/* Runs 'raftctl merge', which copies into the cluster the changes that only a backup has (merge/merge.h). */
#include <stdlib.h>
#include "../../cluster/admin.h"
#include "../../cluster/conflicts.h"
#include "../../host/state/before_restore.h"
#include "../../store/scrub.h"
#include "../../store/store.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../history/review.h"
#include "../merge/print.h"
#include "backup_reader.h"
#include "run.h"

static void offer_undo(struct ctl *ctl, const struct merge_run *r)
{
	const struct fs_op find = {FS_OP_PAST_FIND,
	                           .past = {.from = r->plan.index, .by = PAST_BY_INDEX}};
	const struct shell_line undo =
	        SHELL_LINE("raftctl", "undo", shell_number(r->plan.index).text);

	if (r->plan.index != 0 && cluster_ask(ctl->cluster, &find, NULL) == 0)
		(void)ctl_offer_on_cluster(ctl, CTL_DONE, undo,
		                           "the files were merged. To undo the merge, run");
}

static int show_and_confirm(struct ctl *ctl, const struct merge_run *r)
{
	const struct merge_counts n = merge_print(ctl, &r->merge, &r->plan);

	merge_print_offers(&r->merge, ctl);
	if (ctl_has_option(ctl, OPT_DRY_RUN))
		return CTL_DONE;
	if (r->merge.trees.n_steps > 0)
		return ctl_confirm(ctl, "files to copy: %zu; to remove: %zu", n.copied, n.removed);
	return n.restricted > 0 ? ctl_confirm(ctl,
	                                      "number of access restrictions that the merge will "
	                                      "copy from the backup to the cluster: %zu",
	                                      n.restricted)
	                        : CTL_DONE;
}

static int report_conflicts(struct ctl *ctl, const struct merge_run *r)
{
	const size_t n = r->merge.conflicts.n;

	if (n == 0)
		return CTL_DONE;
	return ctl_offer(ctl, CTL_NO,
	                 SHELL_LINE("raftctl", "extract", shell_path(ctl->args.operands[0]).text,
	                            "KEY", "--to", "DIR")
	                         .text,
	                 "everything was merged except for %zu conflict%s, for which the state of "
	                 "the cluster was kept. To get a file or directory from the backup",
	                 n, n == 1 ? "" : "s");
}

static int report_open_dirs(struct ctl *ctl, const struct merge_run *r)
{
	for (size_t i = 0; i < r->merge.open_dirs.n; i++)
		(void)ctl_error(ctl, CTL_NO,
		                "the directory %s has stricter permissions in the backup than in "
		                "the cluster",
		                r->merge.open_dirs.at[i]);
	return ctl_error(ctl, CTL_NO,
	                 "nothing was copied into the directories listed above, because that could "
	                 "expose private files. Restrict their permissions in the cluster or add "
	                 "--keep-access, then run the command again");
}

static int report_failures(struct ctl *ctl, struct merge_run *r)
{
	int status;

	for (const struct plan_file *f = r->plan.files;
	     r->is_blocked && f < r->plan.files + r->plan.n; f++)
		if (f->is_blocked)
			ctl_warn(ctl, "%s %s", f->key,
			         f->is_unmerged_log ? PLAN_UNMERGED_LOG
			                            : "is locked by another program");
	status = ctl_report(ctl, &r->obstacle);
	if (r->failure.code != 0)
		status = ctl_report(ctl, &r->failure);
	return ctl_error(ctl, (enum ctl_exit)status,
	                 "the merge is incomplete. To continue, run the command again");
}

/* A restored cluster has no split that merge_finish() could close, so doctor needs a mark on this host. */
static void mark_backup(struct ctl *ctl, const struct merge_run *r)
{
	const char *backup = ctl->args.operands[0];
	int rc;

	if (r->lacks_roster || r->merge.open_dirs.n > 0)
		return;
	if ((rc = before_restore_mark_merged(backup, r->input.common)) != 0)
		ctl_warn(ctl, "cannot mark %s as merged, so 'raftctl doctor' still reports it: %s",
		         backup, rfs_strerror(rc));
}

static int note_conflicts(struct ctl *ctl, const struct merge_run *r)
{
	struct conflict_note note = {r->merge.conflicts.n, .common = r->input.common};

	if (realpath(ctl->args.operands[0], note.backup) == NULL)
		(void)snprintf(note.backup, sizeof(note.backup), "%s", ctl->args.operands[0]);
	return conflicts_write(ctl->cluster, r->input.epoch, &note);
}

static int merge_backup(struct ctl *ctl, struct merge_run *r, struct store *backup)
{
	const struct store_roster roster = store_get_roster(backup);
	struct rfs_err err = {0};
	int status, rc;

	r->input.store = backup;
	r->input.epoch = store_epoch(backup);
	r->input.scrub_index = store_scrub_wanted(backup);
	if (roster_decode(&r->input.backup.roster, roster.data, roster.len, &err) != 0)
		return ctl_error(ctl, CTL_NO, "%s", err.msg);
	if (ctl->connection->tls != NULL)
		cluster_try_roster(ctl->cluster, ctl->cluster->timeout_ms,
		                   &r->input.cluster.roster);
	if (merge_plan(r) != 0)
		return ctl_report(ctl, &r->failure);
	if ((status = show_and_confirm(ctl, r)) != CTL_DONE || r->plan.user.is_dry)
		return status;
	if (merge_execute(r) != 0)
		return report_failures(ctl, r);
	offer_undo(ctl, r);
	if ((rc = note_conflicts(ctl, r)) != 0 && r->merge.conflicts.n > 0)
		ctl_warn(ctl, "'raftctl doctor' will not report the conflicts: %s",
		         rfs_strerror(rc));
	merge_finish(r, store_applied(backup));
	mark_backup(ctl, r);
	if (r->lacks_roster)
		return ctl_error(ctl, CTL_NO,
		                 "the files were merged, but not the revoked certificates. Run the "
		                 "command again with an admin certificate");
	return r->merge.open_dirs.n > 0 ? report_open_dirs(ctl, r) : report_conflicts(ctl, r);
}

int run_merge(struct ctl *ctl)
{
	struct merge_run r = {.input = {.cluster.cluster = ctl->cluster,
	                                .is_forced = ctl_has_option(ctl, OPT_FORCE),
	                                .keeps_access = ctl_has_option(ctl, OPT_KEEP_ACCESS)},
	                      .plan = {ctl->cluster, .user = ctl_plan_user(ctl, NULL)}};
	struct rfs_err err = {0};
	struct ctl *reader;
	int rc, status;

	if (!ctl_has_option(ctl, OPT_AFTER))
		return ctl_usage_error(
		        ctl, "add --after with the INDEX that 'raftctl doctor' prints", NULL);
	if (ctl_take_number(ctl, OPT_AFTER, &r.input.common) != CTL_DONE)
		return CTL_USAGE;
	/* Check first that the cluster responds, because opening a large backup is slow. */
	if ((rc = cluster_ask(ctl->cluster, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO},
	                      NULL)) != 0)
		return ctl_failed(ctl, "/", rc, false);
	if ((reader = backup_reader_open(ctl, &err)) == NULL)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	r.input.backup.cluster = reader->cluster;
	status = merge_backup(ctl, &r, backup_reader_store(reader));
	plan_free(&r.plan);
	merge_free(&r.merge);
	roster_free(&r.input.backup.roster);
	roster_free(&r.input.cluster.roster);
	backup_reader_close(ctl, reader);
	return status;
}
