/* Runs 'raftctl merge', which copies into the cluster the changes that only a backup has. The algorithm is in merge.h.
 * This file gives the algorithm access to the backup and the cluster, and interacts with the user. */
#include <errno.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../datadir/backup_view.h"
#include "../../store/scrub.h"
#include "../../store/store.h"
#include "../admin/admin.h"
#include "../core/confirm.h"
#include "../core/offer.h"
#include "../core/backup_options.h"
#include "../../cluster/cluster.h"
#include "../core/failed.h"
#include "../merge/print.h"
#include "run.h"

#define LOCK_WAIT_MS 3000u
#define LOCK_POLL_MS 50u
#define RUN_AGAIN    "the merge is incomplete. To continue, run the command again"

struct merging {
	struct ctl *ctl;
	struct backup_view *backup;
	struct merge input; /* `merge` before merge_decide(), kept to plan the merge again */
	struct merge merge;
	struct plan plan;
	uint64_t session;     /* the session that holds the locks from plan_lock() */
	uint64_t last_change; /* the log index of the merge's last file change; 0: none */
	bool lacks_roster;    /* the cluster's list of certificates is unavailable */
};

/* ---- access to the two sides: the backup and the cluster ---- */

static int ask_backup(void *merging, const struct fs_op *op, struct fs_result *res)
{
	const struct merging *r = merging;
	struct rfs_err err = {0};

	if (backup_view_read(r->backup, op, res, &err) == 0)
		return res->err;
	(void)ctl_error(r->ctl, CTL_NO, "%s", err.msg);
	return -EIO;
}

static bool changes_file(enum fs_op_kind kind)
{
	return kind == FS_OP_PUT || kind == FS_OP_RESTORE || kind == FS_OP_RENAME ||
	       kind == FS_OP_LINK || kind == FS_OP_SETATTR;
}

static int ask_cluster(void *merging, const struct fs_op *op, struct fs_result *res)
{
	struct merging *r = merging;
	struct fs_op fenced = *op;
	int rc;

	if (!changes_file(op->kind))
		return cluster_ask(r->ctl->cluster, op, res);
	plan_fence(&r->plan, r->session, &fenced);
	if ((rc = cluster_ask(r->ctl->cluster, &fenced, res)) == 0)
		r->last_change = res->index;
	return rc;
}

static int open_backup(struct merging *r, struct rfs_err *err)
{
	struct backup_input in;

	if (backup_input_open(&in, ctl_backup_request(r->ctl, r->ctl->args.operands[0], BACKUP_TO_READ), err) != 0)
		return err->code;
	return backup_input_close(
	        &in, backup_view_open(&r->backup, in.file, in.path, in.is_encrypted, err), err);
}

static int open_sides(struct merging *r)
{
	struct ctl *ctl = r->ctl;
	struct merge *in = &r->input;
	struct store_roster roster;
	struct rfs_err err = {0};
	/* Check first that the cluster responds, because opening a large backup is slow. */
	const int rc =
	        cluster_ask(ctl->cluster, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, NULL);

	if (rc != 0)
		return ctl_failed(ctl, "/", rc, false);
	if (open_backup(r, &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	in->backup = (struct merge_side){ask_backup, .ctx = r};
	in->cluster = (struct merge_side){ask_cluster, .ctx = r};
	in->epoch = store_epoch(backup_view_store(r->backup));
	in->scrub_index = store_scrub_wanted(backup_view_store(r->backup));
	in->is_forced = ctl_has_option(ctl, OPT_FORCE);
	in->keeps_access = ctl_has_option(ctl, OPT_KEEP_ACCESS);
	roster = store_get_roster(backup_view_store(r->backup));
	if (roster_decode(&in->backup.roster, roster.data, roster.len, &err) != 0)
		return ctl_error(ctl, CTL_NO, "%s", err.msg);
	if (ctl->connection->tls != NULL)
		cluster_try_roster(ctl->cluster, ctl->cluster->timeout_ms, &in->cluster.roster);
	r->lacks_roster = !in->keeps_access && ctl->connection->tls != NULL &&
	                  in->backup.roster.n_hosts > 0 && in->cluster.roster.n_hosts == 0;
	return CTL_DONE;
}

static int check_fit(struct merging *r)
{
	const struct merge *m = &r->merge;
	const char *why = NULL;

	switch (m->fit) {
	case MERGE_FITS: return CTL_DONE;
	case MERGE_ENDS_EARLY:
		return ctl_error(
		        r->ctl, CTL_USAGE,
		        "--after %llu: the backup ends before that log entry, at entry %llu",
		        ull(m->common), ull(m->backup.index));
	case MERGE_CONTRADICTS:
		why = "--after is too high: the backup and the cluster already differ at that log "
		      "entry";
		break;
	case MERGE_UNRELATED:
		why = "the backup seems to be from another cluster: it has no file, certificate or "
		      "history in common with this cluster";
		break;
	}
	if (!m->is_forced)
		return ctl_error(r->ctl, CTL_NO,
		                 "%s. Nothing was changed. To see what --force would do, add "
		                 "--force --dry-run",
		                 why);
	plan_warn(&r->plan,
	          "%s. Because of --force, the merge continues anyway. It treats files with the "
	          "same path as the same file, and does not merge the backup's access rules",
	          why);
	return CTL_DONE;
}

/* ---- changing the cluster ---- */

static int revoke_certs(const struct merging *r)
{
	for (size_t i = 0; i < r->merge.n_access; i++) {
		const struct merge_access *a = &r->merge.access[i];
		struct wire_admin what = {.kind = WIRE_ADMIN_CERT_REVOKE};
		char text[WIRE_TEXT_MAX];
		int rc;

		if (a->kind != MERGE_REVOKE_CERT)
			continue;
		(void)snprintf(what.name, sizeof(what.name), "%.*s", (int)a->name.len, a->name.p);
		rc = cluster_admin(r->ctl->cluster, NULL, &what, text);
		if (rc != 0 && rc != -ENOENT)
			return ctl_error(r->ctl, ctl_exit_of(rc),
			                 "cannot revoke the certificate %s: %s", what.name,
			                 text[0] != '\0' ? text : rfs_strerror(rc));
	}
	return CTL_DONE;
}

static int lock_files(struct merging *r)
{
	const uint64_t give_up_ms = clock_mono_ms() + LOCK_WAIT_MS;
	int rc;

	while ((rc = plan_lock(&r->plan)) == -EAGAIN &&
	       cluster_await_event(r->ctl->cluster, LOCK_POLL_MS, give_up_ms))
		continue;
	r->session = client_session(r->ctl->cluster->client);
	if (rc != -EAGAIN)
		return rc == 0 ? CTL_DONE : ctl_failed(r->ctl, "/", rc, false);
	for (const struct plan_file *f = r->plan.files; f < r->plan.files + r->plan.n; f++)
		if (f->is_blocked)
			(void)ctl_error(r->ctl, CTL_NO, "%s %s", f->key,
			                f->is_unmerged_log ? PLAN_UNMERGED_LOG
			                                   : "is locked by another program");
	return ctl_error(r->ctl, CTL_NO,
	                 "no file was changed. 'raftctl lock list' shows who holds the locks");
}

/* Plan the merge again, now that the files to change are locked, and fail if the plan differs. The plan also depends on
 * files that the merge does not change, such as a database's journal. Another program may have modified such a file
 * since the first plan was made. */
static int check_steps(const struct merging *r)
{
	struct merge again = r->input;
	const int rc = merge_decide(&again);
	const bool is_same = rc == 0 && merge_has_same_steps(&r->merge, &again);

	merge_free(&again);
	if (rc != 0)
		return ctl_failed(r->ctl, "/", rc, false);
	return is_same ? CTL_DONE
	               : ctl_error(r->ctl, CTL_NO,
	                           "no file was changed, because another program modified files in "
	                           "the cluster after the merge was planned");
}

static void offer_undo(const struct merging *r)
{
	const struct fs_op find = {FS_OP_PAST_FIND,
	                           .past = {.from = r->last_change, .by = PAST_BY_INDEX}};
	const struct shell_line undo =
	        SHELL_LINE("raftctl", "undo", shell_number(r->last_change).text);

	if (r->last_change != 0 && cluster_ask(r->ctl->cluster, &find, NULL) == 0)
		(void)ctl_offer(r->ctl, CTL_DONE, ctl_on_same_cluster(r->ctl, undo).text,
		                "the files were merged. To undo the merge, run");
}

static int change_cluster(struct merging *r)
{
	struct merge *m = &r->merge;
	int rc, status = revoke_certs(r);
	const char *key;

	if (status == CTL_DONE && m->trees.n_steps > 0 && (status = lock_files(r)) == CTL_DONE)
		status = check_steps(r);
	rc = status == CTL_DONE ? merge_apply(m) : merge_apply_access_only(m);
	plan_unlock(&r->plan);
	if (rc == 0 && status == CTL_DONE && !r->lacks_roster && m->open_dirs.n == 0)
		rc = merge_write_receipt(m);
	key = m->failed_key != NULL && m->failed_key[0] != '\0' ? m->failed_key : "/";
	if (rc == RFS_EPRECONDITION)
		status = ctl_error(r->ctl, CTL_NO, "another program modified %s during the merge",
		                   key);
	else if (rc != 0)
		status = ctl_failed(r->ctl, key, rc, true);
	return status == CTL_DONE ? status : ctl_error(r->ctl, (enum ctl_exit)status, RUN_AGAIN);
}

/* ---- running `raftctl merge` ---- */

static int show_and_confirm(struct merging *r)
{
	struct merge_counts n;
	int status;

	if (r->lacks_roster)
		plan_warn(&r->plan, "cannot list the certificates of the cluster, so certificates "
		                    "that are revoked in the backup will not be revoked in the "
		                    "cluster. Run the merge again with an admin certificate");
	r->plan.database_steps = &r->merge.trees;
	plan_take_steps(&r->plan, &r->merge.trees);
	plan_warn_of_removals(&r->plan, "");
	if ((status = plan_show(&r->plan)) != CTL_DONE)
		return status;
	n = merge_print(&r->merge, &r->plan);
	merge_print_offers(&r->merge, r->ctl);
	if (ctl_has_option(r->ctl, OPT_DRY_RUN))
		return CTL_DONE;
	if (r->merge.trees.n_steps > 0)
		return ctl_confirm(r->ctl, "files to copy: %zu; to remove: %zu", n.copied,
		                   n.removed);
	return n.restricted > 0
	               ? ctl_confirm_if_typed(r->ctl,
	                                      "number of access restrictions that the merge will "
	                                      "copy from the backup to the cluster: %zu",
	                                      n.restricted)
	               : CTL_DONE;
}

static int report_conflicts(const struct merging *r)
{
	const size_t n = r->merge.conflicts.n;

	if (n == 0)
		return CTL_DONE;
	return ctl_offer(r->ctl, CTL_NO,
	                 SHELL_LINE("raftctl", "extract", shell_path(r->ctl->args.operands[0]).text,
	                            "KEY", "--to", "DIR")
	                         .text,
	                 "everything was merged except for %zu conflict%s, for which the files in "
	                 "the cluster were kept. To extract such a file from the backup",
	                 n, n == 1 ? "" : "s");
}

static int report_open_dirs(const struct merging *r)
{
	for (size_t i = 0; i < r->merge.open_dirs.n; i++)
		(void)ctl_error(r->ctl, CTL_NO,
		                "the directory %s has stricter permissions in the backup than in "
		                "the cluster",
		                r->merge.open_dirs.at[i]);
	return ctl_error(r->ctl, CTL_NO,
	                 "nothing was copied into the directories listed above, because that could "
	                 "expose private files. Restrict their permissions in the cluster or add "
	                 "--keep-access, then run the command again");
}

/* Notify the leader that the backup was merged, so that the leader can close the split (roster/split.h) from which the
 * backup came. At this point, every change in the backup is in the cluster or was listed as a conflict. */
static int finish_merge(const struct merging *r)
{
	const struct wire_admin merged = {.kind = WIRE_ADMIN_SPLIT_MERGED,
	                                  .epoch = r->input.epoch,
	                                  .common = r->input.common,
	                                  .newest = store_applied(backup_view_store(r->backup))};
	char text[WIRE_TEXT_MAX] = "";
	const int rc = cluster_admin(r->ctl->cluster, NULL, &merged, text);

	if (rc != 0 && rc != -ENOENT) /* a leader older than release 1.2.0 replies with -ENOENT */
		ctl_warn(r->ctl,
		         "warning: the leader did not confirm the merge (%s). Until an admin runs "
		         "this command again, the cluster may report the backup's changes as "
		         "unmerged",
		         text[0] != '\0' ? text : rfs_strerror(rc));
	return report_conflicts(r);
}

static int merge_backup(struct merging *r)
{
	int rc, status;

	r->merge = r->input;
	if ((rc = merge_decide(&r->merge)) != 0)
		return ctl_failed(r->ctl, "/", rc, false);
	if ((status = check_fit(r)) != CTL_DONE || (status = show_and_confirm(r)) != CTL_DONE ||
	    ctl_has_option(r->ctl, OPT_DRY_RUN) || (status = change_cluster(r)) != CTL_DONE)
		return status;
	offer_undo(r);
	if (r->merge.open_dirs.n > 0)
		return report_open_dirs(r);
	return r->merge.fit == MERGE_FITS && !r->lacks_roster ? finish_merge(r)
	                                                      : report_conflicts(r);
}

int run_merge(struct ctl *ctl)
{
	struct merging r = {
	        ctl, .plan = {ctl, .waits_for_locks = true, .is_own_lock = plan_is_lock_of_caller}};
	int status;

	if (!ctl_has_option(ctl, OPT_AFTER))
		return ctl_usage_error(
		        ctl, "add --after with the INDEX that 'raftctl doctor' prints", NULL);
	if (ctl_take_number(ctl, OPT_AFTER, &r.input.common) != CTL_DONE)
		return CTL_USAGE;
	if ((status = open_sides(&r)) == CTL_DONE)
		status = merge_backup(&r);
	plan_free(&r.plan);
	merge_free(&r.merge);
	roster_free(&r.input.backup.roster);
	roster_free(&r.input.cluster.roster);
	backup_view_close(r.backup);
	return status;
}
