#include "review.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../core/confirm.h"

/* ---- listing lost and locked files ---- */

static void end_lines(const struct ctl *ctl, size_t n, size_t most)
{
	if (n > most)
		ctl_warn(ctl, "and %zu more; --json lists all", n - most);
}

static const char *explain_lock(const struct plan *plan, const struct plan_file *f)
{
	if (f->is_blocked && plan->waits_for_locks && plan->user.is_dry)
		return "Without --dry-run, this command will refuse to change anything, unless the "
		       "other program releases its lock";
	if ((f->effects & PLAN_TAKES_NAME) != 0)
		return "The lock stays with the old file, so another program can lock the new file "
		       "with this name";
	return "The program that holds the lock does not expect the contents to change";
}

static void show_risks(void *ctl, const struct plan *plan)
{
	const size_t most = plan->user.is_dry ? SIZE_MAX : PLAN_LINES_MAX;
	size_t n_lost = 0, n_locked = 0;

	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++)
		if (f->loss != NULL && n_lost++ < most)
			ctl_warn(ctl, "%s, so the current contents of %s %s be permanently lost",
			         f->loss, f->key, f->may_stay ? "may" : "will");
	end_lines(ctl, n_lost, most);
	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++)
		if (f->hazard == PLAN_HAZARD_UNMERGED_LOG)
			ctl_warn(ctl, "%s " PLAN_UNMERGED_LOG, f->key);
		else if (f->hazard == PLAN_HAZARD_LOCK && n_locked++ < most)
			ctl_warn(ctl, "%s is locked. %s", f->key, explain_lock(plan, f));
	end_lines(ctl, n_locked, most);
}

/* ---- asking for confirmation ---- */

bool ctl_is_decided(const struct ctl *ctl)
{
	return ctl_has_option(ctl, OPT_YES) || ctl_has_option(ctl, OPT_FORCE) ||
	       ctl_has_option(ctl, OPT_DRY_RUN);
}

int ctl_check_replacing_top(const struct ctl *ctl)
{
	if (ctl_has_option(ctl, OPT_FORCE) || ctl_has_option(ctl, OPT_DRY_RUN))
		return CTL_DONE;
	return ctl_error(
	        ctl, CTL_USAGE,
	        "this %s would replace all files of the cluster. Name a directory, or add --force",
	        ctl->args.command->name);
}

static bool can_ask(const struct ctl *ctl)
{
	return !ctl_is_decided(ctl) && ctl_can_ask(ctl);
}

/* Standard input has delivered the command's data, so the answer must come from the terminal itself. */
static void reopen_terminal(void)
{
	SCOPED(files_close) const int tty = open("/dev/tty", O_RDONLY | O_CLOEXEC);

	if (tty < 0)
		return;
	(void)dup2(tty, STDIN_FILENO);
}

static int confirm_risks(void *ctx, const struct plan *plan, struct failure *f)
{
	struct ctl *ctl = ctx;

	if (!plan->must_ask || ctl_is_decided(ctl))
		return 0;
	if (plan->has_used_stdin && ctl->shell == NULL)
		reopen_terminal();
	if (ctl_user_agrees(ctl, "Continue?"))
		return 0;
	return failure_set(f, -ECANCELED, "nothing was changed");
}

struct plan_user ctl_plan_user(struct ctl *ctl, struct progress *progress)
{
	return (struct plan_user){ctl->args.command->name,
	                          &ctl->dialog,
	                          progress,
	                          .is_dry = ctl_has_option(ctl, OPT_DRY_RUN),
	                          .can_ask = can_ask(ctl),
	                          show_risks,
	                          confirm_risks,
	                          ctl,
	                          plan_is_lock_of_caller};
}

/* ---- JSON ---- */

/* Append the object {member: text} to the array `list`, and return that object. */
static json_t *add_element(json_t *list, const char *member, const char *text)
{
	json_t *o = json_object();

	ctl_json_set_bytes(o, member, text, strlen(text));
	(void)json_array_append_new(list, o);
	return o;
}

json_t *ctl_list_json(const char *member, const struct text_list *list)
{
	json_t *all = json_array();

	for (size_t i = 0; i < list->n; i++)
		(void)add_element(all, member, list->at[i]);
	return all;
}

void ctl_put_risks(json_t *o, const struct plan *plan)
{
	json_t *lost = json_array(), *locked = json_array();

	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++) {
		if (f->loss != NULL)
			(void)json_object_set_new(add_element(lost, "key", f->key), "reason",
			                          json_string(f->loss));
		if (f->hazard == PLAN_HAZARD_LOCK)
			(void)add_element(locked, "key", f->key);
	}
	(void)json_object_set_new(o, "lost", lost);
	(void)json_object_set_new(o, "locked", locked);
	(void)json_object_set_new(o, "warnings", ctl_list_json("text", &plan->warnings));
}
