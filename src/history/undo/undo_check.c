/* Plans an undo or revert, and checks that it may be sent: the user must have write access, and no later change may be
 * lost. */
#include <string.h>
#include "../../raftctl/core/failed.h"
#include "../../raftctl/core/offer.h"
#include "undo.h"

static const char *shown_key(const char *key)
{
	return key[0] != '\0' ? key : "/";
}

int undo_fail_changed(struct undo *u, const char *key)
{
	u->needs_revert = true;
	if (strcmp(u->ctl->args.command->name, "undo") == 0)
		return ctl_offer(u->ctl, CTL_NO,
		                 SHELL_LINE("raftctl", "log", shell_key(key).text).text,
		                 "%s has changed since, and undo does not overwrite later changes. "
		                 "To see them",
		                 shown_key(key));
	return ctl_error(u->ctl, CTL_NO,
	                 "%s changed while revert was running. Stop the program that writes it and "
	                 "retry, or revert the other files one by one",
	                 shown_key(key));
}

static int check_right(struct undo *u, const char *key)
{
	const struct access_view *view = u->rights.view;

	return key == NULL || view == NULL ||
	                       access_level_of_path(view, fs_str_of(key)) >= ACCESS_WRITE
	               ? CTL_DONE
	               : ctl_refuse_right(u->ctl, u->ctl->args.command->name, ACCESS_WRITE, key);
}

static int check_step(struct undo *u, const struct tree_step *step)
{
	const struct tree_name *name = step->name;
	const char *present_key = step->from != NULL ? step->from : step->key;
	int status = check_right(u, step->key);

	if (status != CTL_DONE || (status = check_right(u, step->from)) != CTL_DONE)
		return status;
	if (step->kind == RESTORE_CREATE && undo_file(step->wanted)->lost_key != NULL)
		return undo_fail_changed(u, undo_file(step->wanted)->lost_key);
	if (!name->is_present || step->kind == RESTORE_MTIME || step->kind == RESTORE_LINK)
		return CTL_DONE;
	if (undo_name(name)->is_changed || name->is_frame)
		return undo_fail_changed(u, present_key);
	if (step->kind != RESTORE_UPDATE &&
	    access_find_ino(u->rights.table, name->file->attr.ino) != NULL)
		return ctl_error(u->ctl, CTL_NO,
		                 "%s must be removed or moved, but this directory or one below it "
		                 "has access rules or its own history mode. 'raftctl access list' "
		                 "and 'raftctl history' show them. An admin can move or remove it "
		                 "with mv or 'raftctl delete'",
		                 present_key);
	return CTL_DONE;
}

static const char *reason_of(int why)
{
	if (why == 0)
		return "it is owned by a session or has a time to live";
	if (why == UNDO_SCRATCH)
		return "it looks like an editor's scratch file. To restore it, run undo with its "
		       "key";
	return why == RFS_EDESTROYED ? "its old contents were destroyed"
	                             : "its old contents were not kept";
}

static int report_skips(struct undo *u)
{
	const bool is_dry = ctl_has_option(u->ctl, OPT_DRY_RUN);
	size_t n_missing = 0, n_shown = 0;
	bool fails;

	for (size_t i = 0; i < u->n_skips; i++)
		n_missing += u->skips[i].why < 0;
	fails = n_missing > 0 && !ctl_has_option(u->ctl, OPT_SKIP_MISSING);
	for (const struct undo_skip *s = u->skips; s < u->skips + u->n_skips; s++)
		if ((!fails || s->why < 0) && (n_shown++ < PLAN_LINES_MAX || is_dry))
			ctl_warn(u->ctl, "%s %s: %s", fails ? "cannot restore" : "skipping",
			         shown_key(s->key), reason_of(s->why));
	if (n_shown > PLAN_LINES_MAX && !is_dry)
		ctl_warn(u->ctl, "and %zu more; --dry-run lists all", n_shown - PLAN_LINES_MAX);
	return fails ? ctl_error(u->ctl, CTL_NO,
	                         UNDO_NOTHING_DONE ". To restore the rest, add --skip-missing")
	             : CTL_DONE;
}

int undo_prepare(struct undo *u)
{
	int status = CTL_DONE;

	undo_match(u);
	if (u->status != CTL_DONE)
		return u->status;
	plan_take_steps(&u->plan, &u->trees);
	u->plan.database_steps = &u->trees;
	for (size_t i = 0; status == CTL_DONE && i < u->trees.n_steps; i++)
		status = check_step(u, &u->trees.steps[i]);
	return status == CTL_DONE ? report_skips(u)
	                          : ctl_error(u->ctl, (enum ctl_exit)status, UNDO_NOTHING_DONE);
}
