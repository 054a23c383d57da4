#include "restore.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "../../client/uv/local_source.h"
#include "../../model/shown.h"
#include "../core/offer.h"
#include "screen.h"

#define SHOWN_STEPS_MIN 3u
#define WARNING_ROWS    2u

/* ---- steps and results ---- */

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

/* Why a key is skipped (undo_skip.why), as a value in the JSON and as text. */
struct skip_reason {
	const char *name, *text;
};

static struct skip_reason reason_of(int why)
{
	if (why == 0)
		return (struct skip_reason){"vanishes",
		                            "it is owned by a session or has a time to live"};
	if (why == UNDO_SCRATCH)
		return (struct skip_reason){"scratch", "it looks like an editor's scratch file. To "
		                                       "undo its change, run undo with its key"};
	if (why == RFS_EDESTROYED)
		return (struct skip_reason){"destroyed", "its old contents were destroyed"};
	return (struct skip_reason){"not_kept", "its old contents were not kept"};
}

static void append_keys(json_t *list, const struct text_list *keys)
{
	for (size_t i = 0; i < keys->n; i++) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "key", keys->at[i], strlen(keys->at[i]));
		(void)json_array_append_new(list, o);
	}
}

static json_t *list_off_dirs(const struct undo *u)
{
	json_t *list = json_array();

	append_keys(list, &u->off_dirs);
	append_keys(list, &u->former_off_paths);
	return list;
}

static void print_json(const struct restoring *r)
{
	const struct plan_file *f = r->u.plan.files, *end = f + r->u.plan.n;
	json_t *steps = json_array(), *skipped = json_array(), *o;

	TREES_EACH_STEP (s, &r->u.trees) {
		o = json_pack("{s:s}", "action", action_of(s));
		ctl_json_set_bytes(o, "key", s->key, strlen(s->key));
		if (s->from != NULL)
			ctl_json_set_bytes(o, "from", s->from, strlen(s->from));
		if (f < end && f->step == s && f++->loss != NULL)
			(void)json_object_set_new(o, "loses_contents", json_true());
		(void)json_array_append_new(steps, o);
	}
	for (const struct undo_skip *s = r->u.skips; s < r->u.skips + r->u.n_skips; s++) {
		o = json_pack("{s:s}", "reason", reason_of(s->why).name);
		ctl_json_set_bytes(o, "key", s->key, strlen(s->key));
		(void)json_array_append_new(skipped, o);
	}
	o = json_pack("{s:b, s:I, s:b, s:o, s:o}", "done", !r->u.plan.user.is_dry, "point",
	              (json_int_t)r->point, "atomic", r->u.is_atomic, "steps", steps, "skipped",
	              skipped);
	ctl_json_set_nonzero(o, "index", r->u.plan.index);
	ctl_put_risks(o, &r->u.plan);
	if (r->u.off_dirs.n + r->u.former_off_paths.n > 0)
		(void)json_object_set_new(o, "history_off", list_off_dirs(&r->u));
	if (r->who != NULL)
		ctl_json_set_bytes(o, "by", r->who, strlen(r->who));
	if (r->u.snapshot[0] != '\0')
		(void)json_object_set_new(o, "snapshot", json_string(r->u.snapshot));
	ctl_json_print(o);
}

static void print_steps(const struct restoring *r, FILE *out, size_t lines_max)
{
	const size_t n = r->u.trees.n_steps;
	size_t n_lines = 0;

	TREES_EACH_STEP (s, &r->u.trees)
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
static size_t count_listed_steps(const struct restoring *r)
{
	size_t n = 0;

	TREES_EACH_STEP (s, &r->u.trees)
		n += !s->is_implied;
	return n > 0 ? n : r->u.trees.n_steps;
}

static void print_text(const struct restoring *r)
{
	const size_t n = count_listed_steps(r);

	if (r->ask == NULL || !isatty(STDOUT_FILENO))
		print_steps(r, stdout, r->u.plan.user.is_dry ? SIZE_MAX : PLAN_LINES_MAX);
	if (n == 0)
		return;
	if (r->u.plan.user.is_dry)
		(void)printf("dry run: %s, nothing was changed\n",
		             text_count(n, "step", "steps").text);
	else
		(void)printf("done at index %" PRIu64 ": %s\n", r->u.plan.index,
		             text_count(n, "step", "steps").text);
}

/* Returns how many of the undo's steps fit on the terminal, below the warnings that are printed before them. */
static size_t count_fitting_steps(const struct restoring *r)
{
	const struct undo *u = &r->u;
	const size_t n_warnings = u->n_skips + (u->off_dirs.n > 0) + u->former_off_paths.n;
	size_t rows = r->ask_rows + WARNING_ROWS * n_warnings, n = 0;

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

/* ---- warnings and failures ---- */

static void print_skips(const struct restoring *r)
{
	const size_t most = r->u.plan.user.is_dry ? SIZE_MAX : PLAN_LINES_MAX;
	const bool fails = r->u.reason == UNDO_MISSING;
	size_t n = 0;

	for (const struct undo_skip *s = r->u.skips; s < r->u.skips + r->u.n_skips; s++)
		if ((!fails || s->why < 0) && n++ < most)
			ctl_warn(r->ctl, "%s %s: %s", fails ? "cannot restore" : "skipping",
			         shown_key(s->key), reason_of(s->why).text);
	if (n > most)
		ctl_warn(r->ctl, "and %zu more; --dry-run lists all", n - most);
}

static void print_off_dirs(const struct restoring *r)
{
	const struct text_list *dirs = &r->u.off_dirs;

	if (dirs->n == 1)
		ctl_warn(r->ctl, "the history is off in %s, so changes there are not undone",
		         dirs->at[0]);
	else if (dirs->n > 1)
		ctl_warn(r->ctl,
		         "the history is off in %s and %s, so changes there are not undone. "
		         "'raftctl history' lists these directories",
		         dirs->at[0],
		         text_count(dirs->n - 1, "other directory", "other directories").text);
	for (size_t i = 0; i < r->u.former_off_paths.n; i++)
		ctl_warn(r->ctl,
		         "the history was off in %s for some time, so the changes of that time are "
		         "not undone",
		         r->u.former_off_paths.at[i]);
}

static void print_blocked_files(const struct ctl *ctl, const struct plan *plan)
{
	size_t n = 0;

	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++)
		if (f->is_unmerged_log)
			ctl_warn(ctl, "%s " PLAN_UNMERGED_LOG, f->key);
		else if (f->is_blocked && n++ < PLAN_LINES_MAX)
			ctl_warn(ctl, "%s is locked by another program, so %s does not %s", f->key,
			         plan->user.command,
			         (f->effects & PLAN_CHANGES_DATABASE) != 0 ? "change this database"
			                                                   : "write to it");
}

int restoring_report(struct restoring *r)
{
	struct undo *u = &r->u;
	const int code = u->failure.code;
	enum ctl_exit status;

	if (code == 0)
		return CTL_DONE;
	(void)progress_end(&r->progress);
	if (u->reason == UNDO_MISSING)
		print_skips(r);
	if (u->reason == UNDO_LOCKED)
		print_blocked_files(r->ctl, &u->plan);
	status = (enum ctl_exit)ctl_report(r->ctl, &u->failure);
	if (u->reason == UNDO_STEP_REFUSED || u->reason == UNDO_LOCKING_FAILED)
		return ctl_error(r->ctl, status, UNDO_NOTHING_DONE);
	if (u->reason == UNDO_TOUCH_FAILED)
		return ctl_error(
		        r->ctl, status,
		        "all files were restored, but some may still have their old mtime");
	if (u->reason != UNDO_STEP_FAILED)
		return (int)status;
	if (u->n_done == 0 && status != CTL_NO_ANSWER)
		return ctl_error(r->ctl, status, UNDO_NOTHING_DONE);
	if (code == -ESTALE)
		return ctl_error(r->ctl, CTL_NO, "%zu of %zu steps are done", u->n_done,
		                 u->trees.n_steps);
	return ctl_offer(r->ctl, status, r->again.text, "%zu of %zu steps are done. To continue",
	                 u->n_done, u->trees.n_steps);
}

/* ---- the stages ---- */

int restoring_begin(struct restoring *r, struct ctl *ctl)
{
	const struct undo_options options = {
	        ctl_has_option(ctl, OPT_TOUCH),     ctl_has_option(ctl, OPT_SKIP_MISSING),
	        ctl_has_option(ctl, OPT_FORCE),     PLAN_LOCK_WAIT_MS,
	        local_source_of_raftctl()->command, local_source_is_running};

	*r = (struct restoring){.ctl = ctl};
	return undo_begin(&r->u, ctl->cluster, ctl_plan_user(ctl, &r->progress), options);
}

static int confirm_steps(struct restoring *r)
{
	if (undo_plan(&r->u) != 0)
		return restoring_report(r);
	print_skips(r);
	print_off_dirs(r);
	if (undo_review(&r->u) != 0)
		return restoring_report(r);
	if (r->ask != NULL) {
		print_steps(r, stderr, count_fitting_steps(r));
		return r->ask(r);
	}
	if (r->u.trees.n_steps > 0 || r->u.is_partial)
		(void)plan_confirm(&r->u.plan, &r->u.failure);
	return restoring_report(r);
}

static int change_files(struct restoring *r)
{
	struct undo *u = &r->u;
	const bool catches = interrupts_catch();
	int status;

	if (undo_protect(u) == 0) {
		if (u->snapshot[0] != '\0')
			(void)ctl_offer_on_cluster(
			        r->ctl, CTL_DONE,
			        SHELL_LINE("raftctl", "snapshot", "delete", u->snapshot),
			        "the snapshot %s preserves the current state. To free its space "
			        "later",
			        u->snapshot);
		(void)undo_send(u);
	}
	status = restoring_report(r);
	/* After a failure, explicit unlocking is needed only in `raftctl shell`. Otherwise raftctl exits and its
	 * session ends, which releases the locks. */
	if (u->plan.n_guarded > 0 && (status == CTL_DONE || r->ctl->shell != NULL)) {
		interrupts_forget();
		plan_unlock(&u->plan);
	}
	if (catches)
		interrupts_release();
	return status;
}

int restoring_run(struct restoring *r)
{
	int status = confirm_steps(r);

	if (status == CTL_DONE && !r->u.plan.user.is_dry)
		status = change_files(r);
	if (status == CTL_DONE && r->ctl->args.json)
		print_json(r);
	else if (status == CTL_DONE)
		print_text(r);
	return status;
}
