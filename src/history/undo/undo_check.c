/* Plans an undo or revert, and checks that it may be sent: the user must have write access, and no later change may be
 * lost.
 *
 * Known fault: Undo can refuse a new file whose name has the hash of a removed one. Both names must be in the same
 * directory. Use `raftctl revert`. */
#include <errno.h>
#include "../../model/shown.h"
#include "undo_priv.h"

int undo_fail_changed(struct undo *u, const char *key)
{
	u->needs_revert = true;
	if (u->number != 0)
		return failure_offer(
		        &u->failure, RFS_EPRECONDITION,
		        SHELL_LINE("raftctl", "log", shell_key(key).text).text,
		        "%s has changed since, and undo does not overwrite later changes. "
		        "To see them",
		        shown_key(key));
	return failure_set(
	        &u->failure, RFS_EPRECONDITION,
	        "%s changed while revert was running. Stop the program that writes it and "
	        "retry, or revert the other files one by one",
	        shown_key(key));
}

static int check_right(struct undo *u, const char *key)
{
	const struct access_view *view = u->rights.view;

	if (key == NULL || view == NULL ||
	    access_level_of_path(view, fs_str_of(key)) >= ACCESS_WRITE)
		return 0;
	return cluster_refuse_right(u->cluster, u->plan.user.command, ACCESS_WRITE, key,
	                            &u->failure);
}

static int check_step(struct undo *u, const struct tree_step *step)
{
	const struct tree_name *name = step->name;
	const char *present_key = step->from != NULL ? step->from : step->key;
	int rc = check_right(u, step->key);

	if (rc != 0 || (rc = check_right(u, step->from)) != 0)
		return rc;
	if (step->kind == RESTORE_CREATE && undo_file(step->wanted)->lost_key != NULL)
		return undo_fail_changed(u, undo_file(step->wanted)->lost_key);
	if (!name->is_present || step->kind == RESTORE_MTIME || step->kind == RESTORE_LINK)
		return 0;
	if (undo_name(name)->is_changed || name->is_frame)
		return undo_fail_changed(u, present_key);
	if (step->kind != RESTORE_UPDATE &&
	    access_find_ino(u->rights.table, name->file->attr.ino) != NULL)
		return failure_set(
		        &u->failure, -EBUSY,
		        "%s must be removed or moved, but this directory or one below it "
		        "has access rules or its own history mode. 'raftctl access list' "
		        "and 'raftctl history' show them. An admin can move or remove it "
		        "with mv or 'raftctl delete'",
		        present_key);
	return 0;
}

int undo_check(struct undo *u)
{
	undo_match(u);
	if (u->failure.code != 0)
		return u->failure.code;
	plan_take_steps(&u->plan, &u->trees);
	u->plan.database_steps = &u->trees;
	TREES_EACH_STEP (step, &u->trees) {
		if (check_step(u, step) != 0) {
			u->reason = UNDO_STEP_REFUSED;
			return u->failure.code;
		}
	}
	for (size_t i = 0; i < u->n_skips && !u->options.skips_missing; i++) {
		if (u->skips[i].why < 0) {
			u->reason = UNDO_MISSING;
			return failure_set(&u->failure, RFS_ENOTKEPT,
			                   UNDO_NOTHING_DONE
			                   ". To restore the rest, add --skip-missing");
		}
	}
	return 0;
}
