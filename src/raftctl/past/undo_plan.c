/* Lists the steps that turn the present tree into the old one, in this order:
 *
 * 1. Restore the attributes of directories. This comes first, because it requires that they are unchanged.
 * 2. Remove the files that the old tree lacks, which makes room in quotas.
 * 3. From the top down, bring each old name back. A file that is in the way gets a temporary name.
 * 4. Remove the directories that have become empty.
 * 5. Restore the mtimes of the directories. */
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../model/key_table.h"
#include "../keys/point.h"
#include "undo.h"

/* Returns the path that `now`, a name in the present tree, will have after the steps planned so far. The caller frees
 * it. */
static char *present_path(const struct undo_name *now)
{
	char *dir, *path;

	if (now->parent == NULL || (now->is_placed && now->match != NULL))
		return undo_path(now->match);
	dir = present_path(now->parent);
	if (now->aside != 0)
		path = mem_printf("%s%s.raftctl-undo-%llu-%u", dir, dir[0] != '\0' ? "/" : "",
		                  (unsigned long long)now->file->attr.ino, now->aside);
	else
		path = mem_printf("%s%s%s", dir, dir[0] != '\0' ? "/" : "", now->text);
	free(dir);
	return path;
}

static void add_step(struct undo *u, struct undo_step step)
{
	u->steps = mem_grow(u->steps, &u->cap_steps, u->n_steps + 1, sizeof(step));
	u->steps[u->n_steps++] = step;
}

static bool needs_update(const struct undo_name *old)
{
	return old->match != NULL && old->file->verdict.likeness != RESTORE_SAME &&
	       old->file->verdict.err == 0;
}

static void update_dirs(struct undo *u, struct undo_name *old)
{
	if (undo_is_dir(old) && needs_update(old))
		add_step(u, (struct undo_step){RESTORE_UPDATE, present_path(old->match),
		                               .name = old->match, .old = old->file});
	UNDO_EACH_CHILD (child, old)
		update_dirs(u, child);
}

/* ---- removing ---- */

/* Plan the removal of each file at or below `now` that exists in the present tree but not in the old one. Returns
 * whether `now` will be gone from its directory.
 *
 * A file that belongs to a session or has a time to live normally stays. It is removed only if an old file needs its
 * name, or the name of a directory above it. The caller sets `is_in_way` in the second case. */
static bool remove_unmatched(struct undo *u, struct undo_name *now, bool is_in_way, bool is_last)
{
	const struct undo_name *rival =
	        now->parent != NULL ? undo_find_name(now->parent->match, now->text) : NULL;
	const size_t first = u->n_steps;
	bool is_empty = true;

	if (now->match == NULL && now->is_placed)
		return true;
	if (now->match != NULL ? now->match->is_skipped : rival != NULL && rival->is_skipped)
		return now->is_placed;
	/* This symbolic link will be replaced by an old one. Do not remove it yet: place_names() plans the removal
	 * directly before the creation. Watchers see the two steps as one rename only if they are adjacent. */
	if (!is_last && now->match == NULL && S_ISLNK(now->file->attr.mode) && rival != NULL &&
	    S_ISLNK(rival->file->attr.mode))
		return false;
	is_in_way = now->match == NULL && (is_in_way || rival != NULL);
	UNDO_EACH_CHILD (child, now)
		is_empty &= remove_unmatched(u, child, is_in_way, is_last);
	if (now->match != NULL)
		return now->is_placed;
	if (!is_in_way && undo_vanishes(now->file) && is_last)
		undo_skip(u, now, 0);
	if (!is_empty || (!is_in_way && (now->is_frame || undo_vanishes(now->file))))
		return false;
	for (size_t i = first; i < u->n_steps; i++)
		u->steps[i].is_implied = true;
	add_step(u, (struct undo_step){RESTORE_REMOVE, present_path(now), .name = now});
	now->is_placed = now->parent->is_touched = true;
	return true;
}

/* ---- bringing names back ---- */

/* Plan a rename of the present file `now`: with `is_final` to its old name, and otherwise to a temporary name. */
static void rename_present(struct undo *u, struct undo_name *now, bool is_final)
{
	const struct undo_file *f = now->file;
	char *from = present_path(now);

	if (is_final)
		now->is_placed = true;
	else
		now->aside = (unsigned)u->n_steps + 1;
	add_step(u,
	         (struct undo_step){RESTORE_RENAME, present_path(now), from, now,
	                            .is_link = f->attr.nlink > 1 || (f->counterpart != NULL &&
	                                                             f->counterpart->n_names > 1)});
	now->parent->is_touched = true;
}

static void create_name(struct undo *u, struct undo_name *old)
{
	struct undo_file *f = old->file;
	struct undo_step step = {
	        RESTORE_LINK,
	        undo_path(old),
	        .name = old,
	        .old = f,
	        .is_link = true,
	        .is_implied = old->parent->match == NULL && !old->parent->is_frame};

	if (f->counterpart != NULL) {
		for (step.name = f->counterpart->names; step.name->match == NULL;)
			step.name = step.name->next_name;
		step.from = present_path(step.name);
	} else if (f->source != NULL) {
		step.from = undo_path(f->source);
	} else {
		step.kind = f->is_alive ? RESTORE_LINK : RESTORE_CREATE;
		step.is_link = f->is_alive;
		f->source = old;
	}
	add_step(u, step);
}

/* Whether to restore a file as a new inode instead of overwriting it. If the change being undone has replaced the
 * inode, the undo does so too, because a program may be running from the present file. A file with hard links is
 * overwritten, so that its names stay one file. */
static bool must_replace(const struct undo *u, const struct undo_name *old, const char *key)
{
	const struct fs_attr *then = &old->file->attr, *now = &old->match->file->attr;

	return then->ino != now->ino && S_ISREG(then->mode) && old->file->n_names == 1 &&
	       now->nlink == 1 && !key_table_has_path(fs_str_of(key), &(struct fs_str){0}) &&
	       !ctl_is_too_large_to_keep(u->ctl, then->size) &&
	       old->file->verdict.bytes >= then->size && u->version >= FS_VERSION_0_4;
}

static void place_names(struct undo *u, struct undo_name *dir)
{
	UNDO_EACH_CHILD (old, dir) {
		struct undo_name *there = undo_find_name(dir->match, old->text), *now = old->match;

		if (old->is_skipped && now == NULL)
			continue;
		if (there != NULL && there->match == NULL && S_ISLNK(there->file->attr.mode))
			(void)remove_unmatched(u, there, true, true);
		if (there != NULL && there != now && !there->is_placed)
			rename_present(u, there, false);
		if (now == NULL)
			create_name(u, old);
		else if (there != now)
			rename_present(u, now, true);
		dir->is_touched |= now == NULL || there != now;
		if (now != NULL)
			now->is_placed = true;
		if (!undo_is_dir(old) && needs_update(old) && old->file->source == NULL) {
			char *key = undo_path(old);
			const bool replaces = must_replace(u, old, key);

			old->file->source = old;
			dir->is_touched |= replaces;
			add_step(u, (struct undo_step){RESTORE_UPDATE, key, .name = now,
			                               .old = old->file, .replaces = replaces});
		}
		place_names(u, old);
	}
}

static void set_times(struct undo *u, struct undo_name *old)
{
	struct undo_name *now = old->match;
	const bool is_touched = old->is_touched || (now != NULL && now->is_touched);

	if (old->is_skipped)
		return;
	UNDO_EACH_CHILD (child, old)
		set_times(u, child);
	if (now == NULL ? is_touched
	                : old->is_listed && (is_touched ||
	                                     now->file->attr.mtime_ns != old->file->attr.mtime_ns))
		add_step(u, (struct undo_step){RESTORE_MTIME, undo_path(old),
		                               .name = now != NULL ? now : old, .old = old->file,
		                               .is_implied = is_touched});
}

void undo_plan(struct undo *u)
{
	update_dirs(u, u->old.root);
	(void)remove_unmatched(u, u->now.root, false, false);
	place_names(u, u->old.root);
	(void)remove_unmatched(u, u->now.root, false, true);
	set_times(u, u->old.root);
}

void undo_put_step(struct buf *b, const struct undo_step *step)
{
	const struct undo_file *f = step->name->file;
	struct restore_step t = {step->replaces ? RESTORE_CREATE : step->kind, fs_str_of(step->key),
	                         fs_str_of(step->from != NULL ? step->from : ""),
	                         .version = f->version};

	if (f->point == PAST_NOW || (step->kind == RESTORE_LINK && step->from == NULL))
		t.ino = f->attr.ino;
	/* Skip the version check for a directory, because other clients may add names to it meanwhile. Only a step that
	 * restores its attributes needs the check. */
	if (S_ISDIR(f->attr.mode) && step->kind != RESTORE_UPDATE)
		t.version = UINT64_MAX;
	if (step->kind == RESTORE_MTIME) {
		t.mtime_ns = step->old->attr.mtime_ns;
	} else if (step->kind == RESTORE_CREATE || step->kind == RESTORE_UPDATE) {
		t.point = step->old->point;
		t.old_ino = step->old->attr.ino;
	}
	restore_step_put(b, &t);
}
