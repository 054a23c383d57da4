/* Runs the stages of a merge (merge.h) for a user, and explains their failures. */
#include <errno.h>
#include <stdio.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../cluster/admin.h"
#include "../cluster/explain.h"
#include "merge_priv.h"

static int check_fit(struct merge_run *r)
{
	const struct merge *m = &r->merge;
	const char *why = NULL;

	switch (m->fit) {
	case MERGE_FITS: return 0;
	case MERGE_ENDS_EARLY:
		return failure_set(
		        &r->failure, RFS_ECONFIG,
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
		return failure_set(&r->failure, -EINVAL,
		                   "%s. Nothing was changed. To see what --force would do, add "
		                   "--force --dry-run",
		                   why);
	plan_warn(&r->plan,
	          "%s. Because of --force, the merge continues anyway. It treats files with the "
	          "same path as the same file, and does not merge the backup's access rules",
	          why);
	return 0;
}

/* No operation overwrites more than FS_WRITE_BYTES_MAX atomically, and the cluster does not track open files. */
static void warn_of_replaced_files(struct merge_run *r)
{
	TREES_EACH_STEP (step, &r->merge.trees)
		if (step->kind == RESTORE_UPDATE && step->wanted->replaces &&
		    S_ISREG(step->wanted->attr.mode))
			plan_warn(&r->plan,
			          "%s is larger than 1 MiB, so the merge replaces it with a new "
			          "file. Programs that have it open would keep writing to the old "
			          "file: stop them before the merge, and restart them afterwards",
			          step->key);
}

int merge_plan(struct merge_run *r)
{
	struct merge *in = &r->input;
	int rc;

	rfs_check(in->cluster.cluster == r->plan.cluster && in->backup.cluster != r->plan.cluster);
	in->cluster.plan = &r->plan;
	r->plan.waits_for_locks = true;
	r->lacks_roster = !in->keeps_access && cluster_certificate(r->plan.cluster) != NULL &&
	                  in->backup.roster.n_hosts > 0 && in->cluster.roster.n_hosts == 0;
	r->merge = *in;
	if ((rc = merge_decide(&r->merge)) != 0)
		return cluster_explain(r->plan.cluster, "/", rc, false, &r->failure);
	if ((rc = check_fit(r)) != 0)
		return rc;
	if (r->lacks_roster)
		plan_warn(&r->plan, "cannot list the certificates of the cluster, so certificates "
		                    "that are revoked in the backup will not be revoked in the "
		                    "cluster. Run the merge again with an admin certificate");
	r->plan.database_steps = &r->merge.trees;
	plan_take_steps(&r->plan, &r->merge.trees);
	plan_warn_of_removals(&r->plan, "");
	warn_of_replaced_files(r);
	return plan_review(&r->plan, &r->failure);
}

/* ---- changing the cluster ---- */

static int revoke_certs(struct merge_run *r)
{
	for (size_t i = 0; i < r->merge.n_access; i++) {
		const struct merge_access *a = &r->merge.access[i];
		struct wire_admin what = {.kind = WIRE_ADMIN_CERT_REVOKE};
		char text[WIRE_TEXT_MAX];
		int rc;

		if (a->kind != MERGE_REVOKE_CERT)
			continue;
		(void)snprintf(what.name, sizeof(what.name), "%.*s", (int)a->name.len, a->name.p);
		rc = cluster_admin(r->plan.cluster, NULL, &what, text);
		if (rc != 0 && rc != -ENOENT)
			return failure_set(&r->obstacle, rc, "cannot revoke the certificate %s: %s",
			                   what.name, text[0] != '\0' ? text : rfs_strerror(rc));
	}
	return 0;
}

static int lock_files(struct merge_run *r)
{
	const int rc = plan_lock(&r->plan, PLAN_LOCK_WAIT_MS);

	r->is_blocked = rc == -EAGAIN;
	if (r->is_blocked)
		return failure_set(
		        &r->obstacle, rc,
		        "no file was changed. 'raftctl lock list' shows who holds the locks");
	return rc == 0 ? 0 : cluster_explain(r->plan.cluster, "/", rc, false, &r->obstacle);
}

/* Plan the merge again, now that the files to change are locked, and fail if the plan differs. The plan also depends on
 * files that the merge does not change, such as a database's journal. Another program may have modified such a file
 * since the first plan was made. */
static int check_steps(struct merge_run *r)
{
	struct merge again = r->input;
	const int rc = merge_decide(&again);
	const bool is_same = rc == 0 && merge_has_same_steps(&r->merge, &again);

	merge_free(&again);
	if (rc != 0)
		return cluster_explain(r->plan.cluster, "/", rc, false, &r->obstacle);
	return is_same ? 0
	               : failure_set(
	                         &r->obstacle, RFS_EPRECONDITION,
	                         "no file was changed, because another program modified files in "
	                         "the cluster after the merge was planned");
}

static bool is_complete(const struct merge_run *r)
{
	return r->obstacle.code == 0 && !r->lacks_roster && r->merge.open_dirs.n == 0;
}

/* Other programs may have written between the steps. So compare the sides again, to record only what really is equal. */
static int record_merge(const struct merge_run *r)
{
	struct merge merged = r->input;
	int rc;

	if (r->merge.trees.n_steps == 0)
		return merge_write_receipt(&r->merge, &r->merge);
	if ((rc = merge_decide(&merged)) == 0)
		rc = merge_write_receipt(&r->merge, &merged);
	merge_free(&merged);
	return rc;
}

int merge_execute(struct merge_run *r)
{
	struct merge *m = &r->merge;
	const char *key;
	int rc;

	rfs_check(r->failure.code == 0 && (m->fit == MERGE_FITS || m->is_forced));
	if (revoke_certs(r) == 0 && m->trees.n_steps > 0 && lock_files(r) == 0)
		(void)check_steps(r);
	rc = r->obstacle.code == 0 ? merge_apply(m) : merge_apply_access_only(m);
	plan_unlock(&r->plan);
	if (rc == 0 && is_complete(r) && merge_needs_receipt(m))
		rc = record_merge(r);
	if (rc == 0)
		return r->obstacle.code;
	key = m->failed_key != NULL && m->failed_key[0] != '\0' ? m->failed_key : "/";
	if (rc == RFS_EPRECONDITION)
		return failure_set(&r->failure, rc, "another program modified %s during the merge",
		                   key);
	return cluster_explain(r->plan.cluster, key, rc, true, &r->failure);
}

void merge_finish(const struct merge_run *r, struct raft_pos newest)
{
	const struct wire_admin merged = {.kind = WIRE_ADMIN_SPLIT_MERGED,
	                                  .epoch = r->input.epoch,
	                                  .common = r->input.common,
	                                  .newest = newest};
	char text[WIRE_TEXT_MAX] = "";
	int rc;

	if (r->merge.fit != MERGE_FITS || !is_complete(r))
		return;
	rc = cluster_admin(r->plan.cluster, NULL, &merged, text);
	if (rc != 0)
		dialog_warn(
		        r->plan.user.dialog,
		        "warning: the leader did not confirm the merge (%s). Until an admin runs "
		        "this command again, the cluster may report the backup's changes as "
		        "unmerged",
		        text[0] != '\0' ? text : rfs_strerror(rc));
}
