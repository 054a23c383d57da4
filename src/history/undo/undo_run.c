/* Asks the user to confirm an undo or revert, sends the planned steps to the cluster, and prints the result. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../model/features.h"
#include "../../raftctl/core/failed.h"
#include "../../raftctl/core/offer.h"
#include "../../cluster/cluster.h"
#include "../../raftctl/keys/calls/point.h"
#include "../../cluster/staging.h"
#include "../../raftctl/history/screen.h"
#include "undo.h"
#include "undo_marks.h"
#include "undo_touch.h"

#define LOCK_WAIT_MS 3000u
#define LOCK_POLL_MS 20u

#define SHOWN_STEPS_MIN 3u
#define WARNING_ROWS    2u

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

struct run {
	struct undo *u;
	const char *command;
	bool is_dry, is_atomic;
	const struct part_limits *limits;
	size_t n_done;
	uint64_t session; /* the session that holds the locks taken by plan_lock() */
	/* The log index of the FS_OP_RESTORE operation that was sent last. */
	uint64_t index;
	/* The name of the snapshot that make_snapshot() created before any file was changed, or "". */
	char snapshot[PAST_NAME_BYTES_MAX + 1];
};

static void print_steps(const struct run *r, FILE *out, size_t lines_max);

/* ---- preparing the undo: confirmation, locks and a snapshot ---- */

/* Returns how many of the undo's steps fit on the terminal, below the warnings that are printed before them. */
static size_t count_fitting_steps(const struct undo *u)
{
	size_t rows = u->ask_rows + WARNING_ROWS * u->n_skips, n = 0;

	for (size_t i = 0; i < u->plan.n; i++)
		if (u->plan.files[i].loss != NULL || u->plan.files[i].is_locked)
			rows += WARNING_ROWS;
	TREES_EACH_STEP (s, &u->trees) {
		if (s->is_implied)
			continue;
		rows += screen_rows_of(strlen("restore  /") + strlen(s->key) +
		                       (s->from != NULL ? strlen(s->from) + strlen(" -> ") : 0));
		if (n == PLAN_LINES_MAX || (n >= SHOWN_STEPS_MIN && rows > screen_height()))
			break;
		n++;
	}
	return n;
}

/* Print the risks of the undo or revert, and ask the user for confirmation if there is a terminal. Without a terminal,
 * --force is needed only if the change is not atomic, or will certainly lose file contents. */
static int confirm(const struct run *r)
{
	struct undo *u = r->u;
	struct plan *plan = &u->plan;
	int status;

	if (!r->is_atomic)
		plan_warn(plan,
		          "this %s has too many steps, bytes or hard links for one transaction, so "
		          "it is "
		          "not atomic: other clients will see it half done",
		          r->command);
	if (u->reverted_dir != NULL)
		plan_warn_of_removals(plan, u->reverted_dir);
	plan->has_snapshot = !r->is_atomic && !cluster_is_limited(u->ctl->cluster) &&
	                     u->history.n_names < PAST_NAMES_MAX;
	plan->waits_for_locks = !ctl_has_option(u->ctl, OPT_FORCE);
	plan->is_own_lock = plan_is_lock_of_caller;
	status = plan_show(plan);
	if (status == CTL_DONE && u->ask != NULL) {
		print_steps(r, stderr, count_fitting_steps(u));
		return u->ask(u);
	}
	return status == CTL_DONE && u->trees.n_steps > 0
	               ? plan_confirm(plan, !r->is_atomic || plan->has_sure_loss)
	               : status;
}

static int fail_locked(const struct run *r)
{
	const struct plan *plan = &r->u->plan;
	size_t n = 0;

	for (size_t i = 0; i < plan->n; i++)
		if (plan->files[i].is_unmerged_log)
			(void)ctl_error(plan->ctl, CTL_NO, "%s " PLAN_UNMERGED_LOG,
			                plan->files[i].key);
		else if (plan->files[i].is_blocked && n++ < PLAN_LINES_MAX)
			(void)ctl_error(plan->ctl, CTL_NO,
			                "%s is locked by another program, so %s does not %s",
			                plan->files[i].key, r->command,
			                (plan->files[i].effects & PLAN_CHANGES_DATABASE) != 0
			                        ? "change this database"
			                        : "write to it");
	if (n == 0)
		return ctl_error(plan->ctl, CTL_NO,
		                 UNDO_NOTHING_DONE ". To continue anyway, add --force");
	return ctl_error(plan->ctl, CTL_NO,
	                 UNDO_NOTHING_DONE
	                 ". 'raftctl lock list' shows who holds the lock. Stop that program, or "
	                 "try again later. --force ignores the lock, and can damage the file");
}

static int await_locks(struct run *r)
{
	const uint64_t give_up_ms = clock_mono_ms() + LOCK_WAIT_MS;
	struct ctl *ctl = r->u->ctl;
	int rc;

	while ((rc = plan_lock(&r->u->plan)) == -EAGAIN && !interrupts_pending()) {
		if (clock_mono_ms() + LOCK_POLL_MS > give_up_ms)
			return fail_locked(r);
		(void)cluster_pause(ctl->cluster, LOCK_POLL_MS, CLUSTER_NO_DEADLINE);
	}
	r->session = client_session(ctl->cluster->client);
	if (rc == 0)
		return CTL_DONE;
	return ctl_error(ctl,
	                 (enum ctl_exit)ctl_past_failed(ctl, r->command,
	                                                interrupts_pending() ? -EINTR : rc, false),
	                 UNDO_NOTHING_DONE);
}

static int make_snapshot(struct run *r)
{
	struct ctl *ctl = r->u->ctl;
	const time_t now = (time_t)(clock_real_ns() / 1000000000);
	char date[32] = "", name[sizeof(r->snapshot)];
	int rc = -EEXIST;
	struct tm tm;

	if (localtime_r(&now, &tm) != NULL)
		(void)strftime(date, sizeof(date), "%Y%m%d-%H%M%S", &tm);
	for (unsigned i = 0; rc == -EEXIST && i < PAST_NAMES_MAX; i++) {
		(void)snprintf(name, sizeof(name), "before-%s-%s%s%.0u", r->command, date,
		               i > 0 ? "-" : "", i);
		rc = cluster_ask(ctl->cluster,
		                 &(struct fs_op){FS_OP_PAST_NAME, .past.name = fs_str_of(name)},
		                 NULL);
	}
	if (rc == -EACCES || rc == -EPERM || rc == -EUSERS) {
		ctl_warn(ctl, "not creating a snapshot before changing the files: %s",
		         rc == -EUSERS ? "there are too many snapshots"
		                       : "only the role admin may create snapshots");
		return CTL_DONE;
	}
	if (rc != 0)
		return ctl_past_failed(ctl, name, rc, false);
	memcpy(r->snapshot, name, sizeof(name));
	return ctl_offer(
	        ctl, CTL_DONE,
	        ctl_on_same_cluster(ctl, SHELL_LINE("raftctl", "snapshot", "delete", name)).text,
	        "the snapshot %s preserves the current state. To free its space later", name);
}

/* ---- sending ---- */

void undo_put_step(struct buf *b, const struct tree_step *step)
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
	}
	restore_step_put(b, &t);
}

/* Encode into `b` as many of the remaining steps as fit into one operation. Returns their number. */
static size_t put_part(const struct run *r, struct buf *b)
{
	size_t n = 0, bytes = 0, links = 0;

	buf_clear(b);
	for (; r->n_done + n < r->u->trees.n_steps; n++) {
		const struct tree_step *step = &r->u->trees.steps[r->n_done + n];
		const size_t len = b->len;
		/* If possible, do not end this operation while a file has a temporary name. If raftctl were killed
		 * before it sent the next operation, the file would keep that name. */
		const struct part_limits *limits =
		        r->limits == &small && n > 0 && step[-1].leaves_aside ? &direct : r->limits;

		if (step->kind == RESTORE_CREATE || step->kind == RESTORE_UPDATE)
			bytes += undo_file(step->wanted)->bytes;
		links += step->is_link;
		undo_put_step(b, step);
		if (n > 0 && (n >= limits->steps || bytes > limits->old_bytes ||
		              links > RESTORE_LINKS_MAX || b->len > limits->encoded_bytes)) {
			b->len = len;
			break;
		}
	}
	return n;
}

/* A directory could not be removed, because another client created a file in it. Report that file. */
static int fail_not_empty(const struct run *r, const struct tree_step *step)
{
	struct dir_list list = {0};
	const char *found = "";
	char *key;
	int status;

	(void)cluster_list_dir(r->u->ctl->cluster, step->name->file->attr.ino, &list);
	for (size_t i = 0; i < list.n; i++)
		if (trees_find_name(step->name, list.at[i].name) == NULL)
			found = list.at[i].name;
	key = mem_printf("%s/%s", step->key, found);
	status = undo_fail_changed(r->u, key);
	free(key);
	dir_list_free(&list);
	return status;
}

static int explain_failure(const struct run *r, const struct tree_step *step, int code)
{
	struct ctl *ctl = r->u->ctl;
	int status;

	if (code == -ENOTEMPTY)
		status = fail_not_empty(r, step);
	else if (code == -ENOLCK)
		status = ctl_error(ctl, CTL_NO,
		                   "this command lost its locks on the files to be restored, "
		                   "because its session with the cluster ended. Other programs may "
		                   "have locked those files since then");
	else if (code == -EBUSY && (step->kind == RESTORE_CREATE || step->kind == RESTORE_UPDATE))
		status = ctl_error(
		        ctl, CTL_NO,
		        "%s was protected by access rules, and would be restored without them. "
		        "First set the rules again with 'raftctl access revoke' or 'raftctl access "
		        "grant'; both also create the directory if it is missing. Then restore the "
		        "files with 'raftctl revert'",
		        step->key);
	else if (code == RFS_EPRECONDITION && step->from != NULL)
		status = ctl_error(ctl, CTL_NO, "%s or %s changed while %s was running", step->from,
		                   step->key, r->command);
	else if (code == RFS_EPRECONDITION)
		status = undo_fail_changed(r->u, step->key);
	else
		status = ctl_past_failed(ctl, step->key, code, true);
	if (r->n_done == 0 && status != CTL_NO_ANSWER)
		return ctl_error(ctl, (enum ctl_exit)status, UNDO_NOTHING_DONE);
	if (code == -ESTALE)
		return ctl_error(ctl, CTL_NO, "%zu of %zu steps are done", r->n_done,
		                 r->u->trees.n_steps);
	return ctl_offer(ctl, (enum ctl_exit)status, r->u->again,
	                 "%zu of %zu steps are done. To continue", r->n_done, r->u->trees.n_steps);
}

/* Call this when `step` has failed with `code`. A step may restore a file as a hard link to an existing inode that is
 * not among the files being restored. Such a link fails, for example, if the inode has changed or is under another
 * quota. In that case, this function changes the step to create a copy instead, and returns true. */
static bool falls_back_to_copy(struct tree_step *step, int code)
{
	if (step->kind != RESTORE_LINK || step->from != NULL ||
	    (code != -EXDEV && code != -EACCES && code != -EMLINK && code != RFS_EPRECONDITION))
		return false;
	step->kind = RESTORE_CREATE;
	step->is_link = false;
	return true;
}

/* Upload the encoded steps in `b` into an unnamed file in the cluster (keys/calls/staging.h). Then replace the contents
 * of `b` with a single step that refers to that file. */
static int stage_steps(const struct run *r, struct buf *b, uint64_t *ino)
{
	const int rc = cluster_stage(
	        r->u->ctl->cluster,
	        (struct file_step){
	                FILE_STEP_PUT, fs_str_of(r->u->trees.steps[r->u->trees.n_steps / 2].key),
	                .mode = S_IFREG, .data = {(const char *)b->data, (uint32_t)b->len}},
	        ino);

	buf_clear(b);
	restore_step_put(b, &(struct restore_step){RESTORE_STAGED, FS_STR(""), .ino = *ino});
	return rc;
}

static int send_part(struct run *r, struct buf *b)
{
	const size_t n = put_part(r, b);
	struct tree_step *steps = r->u->trees.steps + r->n_done, *failed;
	struct fs_result result = {0};
	uint64_t ino = 0;
	int rc = r->limits == &staged ? stage_steps(r, b, &ino) : 0;
	struct fs_op op = {FS_OP_RESTORE, .txn = {b->data, (uint32_t)b->len}};

	plan_fence(&r->u->plan, r->session, &op);
	if (rc == 0)
		rc = cluster_ask(r->u->ctl->cluster, &op, &result);
	if (rc == -ESTALE && op.flags != 0 &&
	    op.lock_session != client_session(r->u->ctl->cluster->client))
		rc = -ENOLCK;
	cluster_unstage(r->u->ctl->cluster, ino);
	failed = steps + (result.value - 1 < n ? result.value - 1 : 0);
	r->index = result.index;
	if (rc != 0 && falls_back_to_copy(failed, rc))
		return CTL_DONE;
	if (rc != 0) {
		(void)progress_end(&r->u->progress);
		return explain_failure(r, failed, rc);
	}
	for (size_t i = 0; i < n; i++)
		undo_file(steps[i].name->file)->version = r->index;
	r->n_done += n;
	return CTL_DONE;
}

static int send_steps(struct run *r, struct buf *b)
{
	/* Before a large undo starts, mark the undo as unfinished in the cluster, so that the user can continue it
	 * after an interruption. The mark is needed even if the undo is sent as one atomic operation: if the user
	 * interrupts raftctl while raftctl waits for the reply, the outcome is unknown. */
	const bool marks = r->limits != &direct && r->u->number != 0;
	int status = CTL_DONE;

	if (marks)
		history_mark_unfinished(r->u->ctl, r->u->number);
	progress_begin(&r->u->progress, r->command, r->u->trees.n_steps, false);
	while (status == CTL_DONE && r->n_done < r->u->trees.n_steps) {
		status = interrupts_pending()
		                 ? explain_failure(r, &r->u->trees.steps[r->n_done], -EINTR)
		                 : send_part(r, b);
		if (status == CTL_DONE)
			progress_set(&r->u->progress, r->n_done);
	}
	(void)progress_end(&r->u->progress);
	if (status == CTL_DONE && r->u->number != 0 && (marks || r->u->history.n_names > 0))
		history_unmark_unfinished(r->u->ctl, r->u->number, false);
	else if (marks && r->n_done == 0 && status != CTL_NO_ANSWER && !interrupts_pending())
		history_unmark_unfinished(r->u->ctl, r->u->number, true);
	return status;
}

static int change_files(struct run *r, struct buf *b)
{
	struct undo *u = r->u;
	const bool catches = interrupts_catch();
	int status = u->plan.waits_for_locks ? await_locks(r) : CTL_DONE;

	if (status == CTL_DONE && !r->is_atomic)
		status = make_snapshot(r);
	if (status == CTL_DONE)
		status = send_steps(r, b);
	if (status == CTL_DONE && u->touches)
		status = undo_touch_files(u, &r->index);
	/* After a failure, explicit unlocking is needed only in `raftctl shell`. Otherwise raftctl exits and its
	 * session ends, which releases the locks. */
	if (u->plan.n_guarded > 0 && (status == CTL_DONE || u->ctl->shell != NULL)) {
		interrupts_forget();
		plan_unlock(&u->plan);
	}
	if (catches)
		interrupts_release();
	return status;
}

/* ---- output ---- */

static const char *action_of(const struct tree_step *step)
{
	switch (step->kind) {
	case RESTORE_CREATE: return "create";
	case RESTORE_UPDATE: return "restore";
	case RESTORE_REMOVE: return "remove";
	case RESTORE_RENAME: return "rename";
	case RESTORE_LINK: return "link";
	case RESTORE_MTIME:
	case RESTORE_STAGED: break;
	}
	return "mtime";
}

static void print_json(const struct run *r, uint64_t point)
{
	const struct plan_file *f = r->u->plan.files, *end = f + r->u->plan.n;
	json_t *steps = json_array(), *skipped = json_array(), *o;

	TREES_EACH_STEP (s, &r->u->trees) {
		o = json_pack("{s:s}", "action", action_of(s));
		ctl_json_set_bytes(o, "key", s->key, strlen(s->key));
		if (s->from != NULL)
			ctl_json_set_bytes(o, "from", s->from, strlen(s->from));
		if (f < end && f->step == s && f++->loss != NULL)
			(void)json_object_set_new(o, "loses_contents", json_true());
		(void)json_array_append_new(steps, o);
	}
	for (const struct undo_skip *s = r->u->skips; s < r->u->skips + r->u->n_skips; s++) {
		o = json_pack("{s:s}", "reason",
		              s->why == 0                ? "vanishes"
		              : s->why == UNDO_SCRATCH   ? "scratch"
		              : s->why == RFS_EDESTROYED ? "destroyed"
		                                         : "not_kept");
		ctl_json_set_bytes(o, "key", s->key, strlen(s->key));
		(void)json_array_append_new(skipped, o);
	}
	o = json_pack("{s:b, s:I, s:b, s:o, s:o}", "done", !r->is_dry, "point", (json_int_t)point,
	              "atomic", r->is_atomic, "steps", steps, "skipped", skipped);
	ctl_json_set_nonzero(o, "index", r->index);
	plan_put_json(&r->u->plan, o);
	if (r->u->who != NULL)
		ctl_json_set_bytes(o, "by", r->u->who, strlen(r->u->who));
	if (r->snapshot[0] != '\0')
		(void)json_object_set_new(o, "snapshot", json_string(r->snapshot));
	ctl_json_print(o);
}

static void print_steps(const struct run *r, FILE *out, size_t lines_max)
{
	const size_t n = r->u->trees.n_steps;
	size_t n_lines = 0;

	TREES_EACH_STEP (s, &r->u->trees)
		if (!s->is_implied && n_lines++ < lines_max)
			text_print(out, "%-8s %s%s%s%s\n", action_of(s),
			           s->from != NULL ? s->from : "", s->from != NULL ? " -> " : "",
			           s->key, trees_is_dir(s->name) ? "/" : "");
	if (n_lines > lines_max)
		(void)fprintf(out, "and %zu more\n", n_lines - lines_max);
	if (n == 0)
		(void)fputs("nothing to change\n", out);
}

/* Returns how many steps print_steps() lists. That excludes steps that only follow from other steps (`is_implied`),
 * such as restoring the mtime of a directory. */
static size_t count_listed_steps(const struct run *r)
{
	size_t n = 0;

	TREES_EACH_STEP (s, &r->u->trees)
		n += !s->is_implied;
	return n > 0 ? n : r->u->trees.n_steps;
}

static void print_text(const struct run *r)
{
	const size_t n = count_listed_steps(r);

	if (r->u->ask == NULL || !isatty(STDOUT_FILENO))
		print_steps(r, stdout, r->is_dry ? SIZE_MAX : PLAN_LINES_MAX);
	if (n == 0)
		return;
	if (r->is_dry)
		(void)printf("dry run: %zu step%s, nothing was changed\n", n, n == 1 ? "" : "s");
	else
		(void)printf("done at index %" PRIu64 ": %zu step%s\n", r->index, n,
		             n == 1 ? "" : "s");
}

int undo_run(struct undo *u, uint64_t point)
{
	struct run r = {u, u->ctl->args.command->name, .limits = &direct};
	struct buf b = {0};
	int status = undo_prepare(u);

	if (status != CTL_DONE)
		return status;
	r.is_dry = ctl_has_option(u->ctl, OPT_DRY_RUN);
	if (put_part(&r, &b) < u->trees.n_steps && u->version >= FEATURE_LARGE_RESTORE)
		r.limits = &staged;
	r.is_atomic = put_part(&r, &b) == u->trees.n_steps;
	r.limits = r.is_atomic ? r.limits : &small;
	status = confirm(&r);
	if (status == CTL_DONE && !r.is_dry)
		status = change_files(&r, &b);
	if (status == CTL_DONE && u->ctl->args.json)
		print_json(&r, point);
	else if (status == CTL_DONE)
		print_text(&r);
	buf_free(&b);
	return status;
}
