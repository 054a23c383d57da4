/* Prints the risks of a command that changes many files, and asks the user for confirmation. */
#include "plan.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/check.h"
#include "../raftctl/core/confirm.h"
#include "../raftctl/core/failed.h"

/* Append the object {member: text} to the JSON array *list, creating the array if necessary. Returns the new object. */
static json_t *add_element(json_t **list, const char *member, const char *text)
{
	json_t *o = json_object();

	if (*list == NULL)
		*list = json_array();
	ctl_json_set_bytes(o, member, text, strlen(text));
	(void)json_array_append_new(*list, o);
	return o;
}

void plan_warn(struct plan *plan, const char *fmt, ...)
{
	char *text;
	va_list ap;

	va_start(ap, fmt);
	rfs_check(vasprintf(&text, fmt, ap) >= 0);
	va_end(ap);
	ctl_warn(plan->ctl, "%s", text);
	(void)add_element(&plan->warnings, "text", text);
	plan->must_ask = true;
	free(text);
}

struct plan_count plan_count_removals(const struct plan *plan)
{
	struct plan_count count;

	if (plan->n_removed < plan->n_present)
		(void)snprintf(count.text, sizeof(count.text),
		               "%" PRIu64 " of the %" PRIu64 " files", plan->n_removed,
		               plan->n_present);
	else if (plan->n_removed > 1)
		(void)snprintf(count.text, sizeof(count.text), "all %" PRIu64 " files",
		               plan->n_removed);
	else
		(void)snprintf(count.text, sizeof(count.text), "the only file");
	return count;
}

void plan_warn_of_removals(struct plan *plan, const char *dir)
{
	if (plan->n_removed > plan->n_present / 2)
		plan_warn(plan, "this removes %s in %s/", plan_count_removals(plan).text, dir);
}

/* ---- listing lost and locked files ---- */

static bool shows_line(struct plan *plan, size_t *n)
{
	plan->must_ask = true;
	return (*n)++ < PLAN_LINES_MAX || ctl_has_option(plan->ctl, OPT_DRY_RUN);
}

static void end_lines(const struct plan *plan, size_t n)
{
	if (n > PLAN_LINES_MAX && !ctl_has_option(plan->ctl, OPT_DRY_RUN))
		ctl_warn(plan->ctl, "and %zu more; --json lists all", n - PLAN_LINES_MAX);
}

static void show_losses(struct plan *plan)
{
	size_t n = 0;

	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++)
		if (f->loss != NULL && shows_line(plan, &n))
			ctl_warn(plan->ctl,
			         "%s, so the current contents of %s %s be permanently lost",
			         f->loss, f->key, f->may_stay ? "may" : "will");
	end_lines(plan, n);
}

static const char *explain_lock(const struct plan *plan, const struct plan_file *f)
{
	if (f->is_blocked && plan->waits_for_locks && ctl_has_option(plan->ctl, OPT_DRY_RUN))
		return "Without --dry-run, this command will refuse to change anything, unless the "
		       "other program releases its lock";
	if ((f->effects & PLAN_TAKES_NAME) != 0)
		return "The lock stays with the old file, so another program can lock the new file "
		       "with this name";
	return "The program that holds the lock does not expect the contents to change";
}

static int show_locks(struct plan *plan)
{
	const bool will_wait = plan->waits_for_locks && !ctl_has_option(plan->ctl, OPT_DRY_RUN);
	const int rc = plan_find_locks(plan);
	size_t n = 0;

	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++) {
		if (!f->is_locked && (!f->is_blocked || will_wait))
			continue;
		if (f->is_unmerged_log) {
			ctl_warn(plan->ctl, "%s " PLAN_UNMERGED_LOG, f->key);
			continue;
		}
		(void)add_element(&plan->locked, "key", f->key);
		if (shows_line(plan, &n))
			ctl_warn(plan->ctl, "%s is locked. %s", f->key, explain_lock(plan, f));
	}
	end_lines(plan, n);
	return rc;
}

int plan_show(struct plan *plan)
{
	int rc = 0;

	if (plan->n > 0) {
		if (!ctl_has_option(plan->ctl, OPT_DRY_RUN) && !plan_can_ask(plan))
			client_prepare_session(plan->ctl->cluster->client);
		lock_list_send_ahead(plan->ctl->cluster);
		rc = plan_find_losses(plan);
	}
	show_losses(plan);
	if (rc == 0)
		rc = show_locks(plan);
	return rc == 0 ? CTL_DONE : ctl_failed(plan->ctl, plan->ctl->args.command->name, rc, false);
}

/* ---- asking for confirmation ---- */

bool plan_is_decided(const struct plan *plan)
{
	return ctl_has_option(plan->ctl, OPT_YES) || ctl_has_option(plan->ctl, OPT_FORCE) ||
	       ctl_has_option(plan->ctl, OPT_DRY_RUN);
}

bool plan_can_ask(const struct plan *plan)
{
	return !plan_is_decided(plan) && isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

int plan_confirm(const struct plan *plan, bool needs_force)
{
	const bool reopens = plan->must_ask && plan->has_used_stdin && plan->ctl->shell == NULL;
	const int tty = reopens ? open("/dev/tty", O_RDONLY | O_CLOEXEC) : -1;

	if (tty >= 0) {
		(void)dup2(tty, STDIN_FILENO);
		(void)close(tty);
	}
	if (!plan_can_ask(plan))
		return needs_force && !plan_is_decided(plan)
		               ? ctl_error(plan->ctl, CTL_NO,
		                           "nothing was changed. To continue, add --force")
		               : CTL_DONE;
	if (!plan->must_ask ||
	    (needs_force || plan->asks_scripts ? ctl_user_agrees(plan->ctl, "Continue?")
	                                       : ctl_agrees_if_typed(plan->ctl, true, "Continue?")))
		return CTL_DONE;
	return ctl_error(plan->ctl, CTL_NO, "nothing was changed");
}

void plan_put_json(const struct plan *plan, json_t *o)
{
	json_t *lost = json_array();

	for (const struct plan_file *f = plan->files; f < plan->files + plan->n; f++)
		if (f->loss != NULL)
			(void)json_object_set_new(add_element(&lost, "key", f->key), "reason",
			                          json_string(f->loss));
	(void)json_object_set_new(o, "lost", lost);
	(void)json_object_set_new(o, "locked",
	                          plan->locked != NULL ? json_incref(plan->locked) : json_array());
	(void)json_object_set_new(
	        o, "warnings", plan->warnings != NULL ? json_incref(plan->warnings) : json_array());
}

void plan_free(struct plan *plan)
{
	for (size_t i = 0; i < plan->n; i++)
		free(plan->files[i].key);
	free(plan->files);
	json_decref(plan->locked);
	json_decref(plan->warnings);
	*plan = (struct plan){.ctl = plan->ctl};
}
