/* Reviews the risks of an undo or revert, and sends the planned steps to the cluster. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "../../base/check.h"
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../cluster/staging.h"
#include "undo_priv.h"

/* The size limits of one FS_OP_RESTORE operation. An undo or revert that exceeds them is sent as several operations,
 * which this file calls *parts*. */
struct part_limits {
	size_t steps, old_bytes, encoded_bytes;
};

static const struct part_limits direct = {FS_TXN_STEPS_MAX, RESTORE_BYTES_MAX, FS_WRITE_BYTES_MAX};
static const struct part_limits staged = {RESTORE_STAGED_STEPS_MAX, RESTORE_STAGED_BYTES_MAX,
                                          DEPLOY_PLAN_BYTES_MAX};
/* An undo that is too large for one atomic operation is sent in small operations, because other clients must wait while
 * the nodes apply each one. */
static const struct part_limits small = {64, 1u << 20, FS_WRITE_BYTES_MAX};

/* ---- preparing the undo: risks, locks and a snapshot ---- */

int undo_review(struct undo *u)
{
	struct plan *plan = &u->plan;

	if (!u->is_atomic)
		plan_warn(plan,
		          "this %s has too many steps, bytes or hard links for one transaction, so "
		          "it is not atomic: other clients will see it half done",
		          plan->user.command);
	if (u->reverted_dir != NULL)
		plan_warn_of_removals(plan, u->reverted_dir);
	plan->has_snapshot = !u->is_atomic && !cluster_is_limited(u->cluster) &&
	                     u->history.n_names < PAST_NAMES_MAX;
	(void)plan_review(plan, &u->failure);
	return u->failure.code;
}

static int lock_files(struct undo *u)
{
	int rc = plan_lock(&u->plan, u->options.lock_wait_ms);

	if (rc == 0)
		return 0;
	if (cluster_is_interrupted(u->cluster))
		rc = -EINTR;
	if (rc != -EAGAIN) {
		u->reason = UNDO_LOCKING_FAILED;
		return cluster_explain_history(u->cluster, u->plan.user.command, rc, false,
		                               &u->failure);
	}
	u->reason = UNDO_LOCKED;
	for (const struct plan_file *f = u->plan.files; f < u->plan.files + u->plan.n; f++)
		if (f->is_blocked && !f->is_unmerged_log)
			return failure_set(&u->failure, rc,
			                   UNDO_NOTHING_DONE
			                   ". 'raftctl lock list' shows who holds the lock. Stop "
			                   "that program, or "
			                   "try again later. --force ignores the lock, and can "
			                   "damage the file");
	return failure_set(&u->failure, rc, UNDO_NOTHING_DONE ". To continue anyway, add --force");
}

static int make_snapshot(struct undo *u)
{
	const time_t now = (time_t)(clock_real_ns() / 1000000000);
	char date[32] = "", name[sizeof(u->snapshot)];
	int rc = -EEXIST;
	struct tm tm;

	if (localtime_r(&now, &tm) != NULL)
		(void)strftime(date, sizeof(date), "%Y%m%d-%H%M%S", &tm);
	for (unsigned i = 0; rc == -EEXIST && i < PAST_NAMES_MAX; i++) {
		(void)snprintf(name, sizeof(name), "before-%s-%s%s%.0u", u->plan.user.command, date,
		               i > 0 ? "-" : "", i);
		rc = cluster_ask(u->cluster,
		                 &(struct fs_op){FS_OP_PAST_NAME, .past.name = fs_str_of(name)},
		                 NULL);
	}
	/* With has_snapshot, the user was not warned of the contents that only the snapshot would keep. */
	if (!u->plan.has_snapshot && (rc == -EACCES || rc == -EPERM || rc == -EUSERS)) {
		dialog_warn(u->plan.user.dialog,
		            "not creating a snapshot before changing the files: %s",
		            rc == -EUSERS ? "there are too many snapshots"
		                          : "only the role admin may create snapshots");
		return 0;
	}
	if (rc != 0)
		return cluster_explain_history(u->cluster, name, rc, false, &u->failure);
	memcpy(u->snapshot, name, sizeof(name));
	return 0;
}

int undo_protect(struct undo *u)
{
	rfs_check(u->failure.code == 0 && u->limits != NULL);
	if (u->plan.waits_for_locks && lock_files(u) != 0)
		return u->failure.code;
	return u->is_atomic ? 0 : make_snapshot(u);
}

/* ---- sending ---- */

static void put_step(struct buf *b, const struct tree_step *step)
{
	const struct tree_file *f = step->name->file;
	struct restore_step t = {
	        step->kind == RESTORE_UPDATE && step->wanted->replaces ? RESTORE_CREATE
	                                                               : step->kind,
	        fs_str_of(step->key), fs_str_of(step->from != NULL ? step->from : ""),
	        .version = undo_file(f)->version};

	if (step->name->is_present || (step->kind == RESTORE_LINK && step->from == NULL))
		t.ino = f->attr.ino;
	/* A step normally fails if its file has changed since raftctl read it. Disable that check for a directory,
	 * because other clients may add entries meanwhile. Only a step that restores the attributes of the directory
	 * keeps the check. */
	if (S_ISDIR(f->attr.mode) && step->kind != RESTORE_UPDATE)
		t.version = UINT64_MAX;
	if (step->kind == RESTORE_MTIME) {
		t.mtime_ns = step->wanted->attr.mtime_ns;
	} else if (step->kind == RESTORE_CREATE || step->kind == RESTORE_UPDATE) {
		t.point = undo_file(step->wanted)->point;
		t.old_ino = step->wanted->attr.ino;
		t.staged_ino = undo_file(step->wanted)->staged_ino;
		/* While the undo is planned, allow for the longest encoding. */
		if (t.staged_ino == 0 && undo_file(step->wanted)->needs_staging)
			t.staged_ino = UINT64_MAX;
	}
	restore_step_put(b, &t);
}

/* Encode into `b` as many of the remaining steps as fit into one operation. Returns their number. */
static size_t put_part(const struct undo *u, struct buf *b)
{
	size_t n = 0, bytes = 0, links = 0;

	buf_clear(b);
	for (; u->n_done + n < u->trees.n_steps; n++) {
		const struct tree_step *step = &u->trees.steps[u->n_done + n];
		const size_t len = b->len;
		/* If possible, do not end this operation while a file has a temporary name. If raftctl were killed
		 * before it sent the next operation, the file would keep that name. */
		const struct part_limits *limits =
		        u->limits == &small && n > 0 && step[-1].leaves_aside ? &direct : u->limits;

		if (step->kind == RESTORE_CREATE || step->kind == RESTORE_UPDATE)
			bytes += undo_file(step->wanted)->bytes;
		links += step->is_link;
		put_step(b, step);
		if (n > 0 && (n >= limits->steps || bytes > limits->old_bytes ||
		              links > RESTORE_LINKS_MAX || b->len > limits->encoded_bytes)) {
			b->len = len;
			break;
		}
	}
	return n;
}

/* A directory could not be removed, because another client created a file in it. Report that file. */
static int fail_not_empty(struct undo *u, const struct tree_step *step)
{
	SCOPED(dir_list_free) struct dir_list list = {0};
	const char *found = "";
	char *key;
	int rc;

	(void)cluster_list_dir(u->cluster, step->name->file->attr.ino, &list);
	for (size_t i = 0; i < list.n; i++)
		if (trees_find_name(step->name, list.at[i].name) == NULL)
			found = list.at[i].name;
	key = mem_printf("%s/%s", step->key, found);
	rc = undo_fail_changed(u, key);
	free(key);
	return rc;
}

static int explain_failure(struct undo *u, const struct tree_step *step, int code)
{
	struct failure *f = &u->failure;

	u->reason = UNDO_STEP_FAILED;
	if (code == -ENOTEMPTY)
		return fail_not_empty(u, step);
	if (code == -ENOLCK)
		return failure_set(f, code,
		                   "this command lost its locks on the files to be restored, "
		                   "because its session with the cluster ended. Other programs may "
		                   "have locked those files since then");
	if (code == -EBUSY && (step->kind == RESTORE_CREATE || step->kind == RESTORE_UPDATE))
		return failure_set(
		        f, code,
		        "%s was protected by access rules, and would be restored without them. "
		        "First set the rules again with 'raftctl access revoke' or 'raftctl access "
		        "grant'; both also create the directory if it is missing. Then restore the "
		        "files with 'raftctl revert'",
		        step->key);
	if (code == RFS_EPRECONDITION && step->from != NULL)
		return failure_set(f, code, "%s or %s changed while %s was running", step->from,
		                   step->key, u->plan.user.command);
	if (code == RFS_EPRECONDITION)
		return undo_fail_changed(u, step->key);
	return cluster_explain_history(u->cluster, step->key, code, true, f);
}

/* Call this when `step` has failed with `code`. A step may restore a file as a hard link to an existing inode that is
 * not among the files being restored. Such a link fails, for example, if the inode has changed or is under another
 * quota. In that case, this function changes the step to create a copy instead, and returns true. */
static bool falls_back_to_copy(const struct undo *u, struct tree_step *step, int code)
{
	if (step->kind != RESTORE_LINK || step->from != NULL ||
	    (code != -EXDEV && code != -EACCES && code != -EMLINK && code != RFS_EPRECONDITION))
		return false;
	step->kind = RESTORE_CREATE;
	step->is_link = false;
	undo_file(step->wanted)->needs_staging =
	        cluster_is_too_large_to_keep(u->cluster, step->wanted->attr.size);
	return true;
}

/* Upload the encoded steps in `b` into an unnamed file in the cluster (cluster/staging.h). Then replace the contents
 * of `b` with a single step that refers to that file. */
static int stage_steps(const struct undo *u, struct buf *b, uint64_t *ino)
{
	const int rc = cluster_stage(
	        u->cluster,
	        (struct file_step){
	                FILE_STEP_PUT, fs_str_of(u->trees.steps[u->trees.n_steps / 2].key),
	                .mode = S_IFREG, .data = {(const char *)b->data, (uint32_t)b->len}},
	        ino);

	buf_clear(b);
	restore_step_put(b, &(struct restore_step){RESTORE_STAGED, FS_STR(""), .ino = *ino});
	return rc;
}

static bool has_lost_locks(const struct plan *plan)
{
	return plan->n_guarded > 0 && plan->cluster->client != NULL &&
	       plan->session != client_session(plan->cluster->client);
}

static int send_part(struct undo *u, struct buf *b)
{
	const size_t n = put_part(u, b);
	struct tree_step *steps = u->trees.steps + u->n_done, *failed;
	struct fs_result result = {0};
	uint64_t ino = 0;
	int rc = u->limits == &staged ? stage_steps(u, b, &ino) : 0;

	rfs_check(n > 0);
	if (rc == 0)
		rc = plan_change(&u->plan,
		                 (struct fs_op){FS_OP_RESTORE, .txn = {b->data, (uint32_t)b->len}},
		                 &result);
	if (rc == -ESTALE && has_lost_locks(&u->plan))
		rc = -ENOLCK;
	cluster_unstage(u->cluster, ino);
	failed = steps + (result.value - 1 < n ? result.value - 1 : 0);
	if (rc != 0)
		return falls_back_to_copy(u, failed, rc) ? undo_stage_files(u)
		                                         : explain_failure(u, failed, rc);
	for (size_t i = 0; i < n; i++)
		undo_file(steps[i].name->file)->version = result.index;
	u->n_done += n;
	progress_set(u->plan.user.progress, u->n_done);
	return 0;
}

int undo_send(struct undo *u)
{
	/* Before a large undo starts, mark the undo as unfinished in the cluster, so that the user can continue it
	 * after an interruption. The mark is needed even if the undo is sent as one atomic operation: if the user
	 * interrupts raftctl while raftctl waits for the reply, the outcome is unknown. */
	const bool marks = u->limits != &direct && u->number != 0;
	SCOPED(buf_free) struct buf b = {0};
	int rc;

	rfs_check(u->failure.code == 0 && u->limits != NULL);
	if ((rc = undo_stage_files(u)) != 0) {
		undo_unstage_files(u);
		return rc;
	}
	if (marks)
		undo_mark_unfinished(u);
	progress_begin(u->plan.user.progress, u->plan.user.command, u->trees.n_steps, false);
	while (rc == 0 && u->n_done < u->trees.n_steps) {
		if (cluster_is_interrupted(u->cluster))
			rc = explain_failure(u, &u->trees.steps[u->n_done], -EINTR);
		else
			rc = send_part(u, &b);
	}
	(void)progress_end(u->plan.user.progress);
	undo_unstage_files(u);
	if (rc == 0 && u->number != 0 && (marks || u->history.n_names > 0))
		undo_unmark_unfinished(u, false);
	else if (marks && u->n_done == 0 && !cluster_is_unanswered(rc) &&
	         !cluster_is_interrupted(u->cluster))
		undo_unmark_unfinished(u, true);
	return rc == 0 && u->options.touches ? undo_touch_files(u) : rc;
}

int undo_plan(struct undo *u)
{
	SCOPED(buf_free) struct buf b = {0};

	if (undo_check(u) != 0)
		return u->failure.code;
	u->limits = &direct;
	if (put_part(u, &b) < u->trees.n_steps)
		u->limits = &staged;
	u->is_atomic = put_part(u, &b) == u->trees.n_steps;
	if (!u->is_atomic)
		u->limits = &small;
	return 0;
}
