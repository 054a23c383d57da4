/* Decides which files are at risk if a command carries out its planned steps (trees.h): files that are locked, and
 * files whose current contents would be lost. Does no I/O. */
#include "../base/mem.h"
#include "../cluster/points.h"
#include "../model/key_table.h"
#include "plan.h"

/* ---- what each step does to an existing file ---- */

/* Returns what `step` does to an existing file, as a bit mask of enum plan_effect. */
static unsigned find_effects(const struct trees *t, const struct tree_step *step)
{
	const struct tree_file *f = step->name->file, *wanted = step->wanted;

	if (S_ISDIR(f->attr.mode))
		return 0;
	if (step->kind == RESTORE_REMOVE)
		return f->counterpart != NULL || trees_has_names_outside(t, f)
		               ? PLAN_TAKES_NAME
		               : PLAN_TAKES_NAME | PLAN_ENDS_CONTENTS;
	if (step->kind != RESTORE_UPDATE)
		return 0;
	if (wanted->likeness != TREE_OTHER_CONTENTS)
		return wanted->replaces ? PLAN_TAKES_NAME : 0;
	return PLAN_ENDS_CONTENTS | (wanted->replaces ? PLAN_TAKES_NAME : PLAN_OVERWRITES);
}

void plan_take_steps(struct plan *plan, const struct trees *t)
{
	for (const struct tree_file *f = t->files; f != NULL; f = f->next)
		if (f->names->is_present && !S_ISDIR(f->attr.mode) && !f->is_spared)
			plan->n_present += f->n_names;
	TREES_EACH_STEP (step, t) {
		const struct fs_attr *attr = &step->name->file->attr;
		const unsigned effects = find_effects(t, step);

		if (effects == 0)
			continue;
		plan->n_removed += step->kind == RESTORE_REMOVE && !step->name->file->is_spared &&
		                   trees_find_rival(step->name) == NULL;
		plan->files = mem_grow(plan->files, &plan->cap, plan->n + 1, sizeof(*plan->files));
		plan->files[plan->n++] = (struct plan_file){
		        step,    mem_strdup(step->name->key),    attr->ino, attr->size,
		        effects, .vanishes = deploy_spares(attr)};
	}
}

/* ---- locks ---- */

/* A lock belongs to an inode, so it stops protecting a path when a step of the plan removes the file or replaces it
 * with a new inode. In that case, this function sets `is_locked` to warn the user, even if the lock is held on behalf
 * of this raftctl command (`is_own`). */
void plan_judge_lock(struct plan_file *f, const struct fs_lock *lock, bool is_own)
{
	const bool is_held_by_other = !is_own && (lock->flags & FS_F_LOCK_WAIT) == 0;
	const bool is_shared = (lock->flags & FS_F_LOCK_SHARED) != 0 &&
	                       !(f->is_in_wal_mode && (lock->flags & FS_F_LOCK_BYTES) != 0);

	if (plan_is_guarded(f) && is_held_by_other && !is_shared)
		f->is_blocked = true;
	else if (is_held_by_other || (f->effects & PLAN_TAKES_NAME) != 0)
		f->is_locked = true;
}

/* ---- contents that the history will not keep ---- */

enum past_mode plan_history_mode(const struct access_table *t, enum past_mode mode,
                                 struct fs_str path)
{
	struct fs_str in_table;
	const bool is_in_table = key_table_has_path(path, &in_table);
	uint32_t len = 0;

	for (const struct access_dir *d = t->dirs; d < t->dirs + t->n_dirs && mode != PAST_OFF;
	     d++) {
		if (d->history == PAST_INHERIT || (d->path.len < len && d->history != PAST_OFF) ||
		    !(is_in_table ? key_table_is_within(in_table, d->path)
		                  : key_path_is_within(path, d->path)))
			continue;
		mode = d->history;
		len = d->path.len;
	}
	return mode;
}

/* If the history will certainly not keep the contents of `f`, returns the reason. Otherwise returns NULL. `mode` is the
 * cluster's default for what the history keeps. */
static const char *find_sure_loss(const struct cluster *cluster, const struct access_table *t,
                                  enum past_mode mode, const struct plan_file *f)
{
	if (cluster_is_too_large_to_keep(cluster, f->size))
		return cluster->keeps_large ? "the history does not keep files above 1.5 MiB"
		                            : "the history does not keep files above 1 MiB";
	mode = plan_history_mode(t, mode, fs_str_of(f->key));
	if (mode == PAST_OFF)
		return "the history is off in this directory";
	return mode == PAST_METADATA && f->size > 0
	               ? "the history keeps only metadata in this directory"
	               : NULL;
}

uint64_t plan_judge_losses(struct plan *plan, const struct access_table *t, enum past_mode mode)
{
	uint64_t bytes = 0;

	for (struct plan_file *f = plan->files; f < plan->files + plan->n; f++) {
		if ((f->effects & PLAN_ENDS_CONTENTS) == 0)
			continue;
		f->loss = find_sure_loss(plan->cluster, t, mode, f);
		if (f->loss == NULL && f->vanishes)
			f->loss =
			        "files that are owned or have a time to live are not brought back";
		bytes += f->loss == NULL ? f->size : 0;
	}
	return bytes;
}
