/* Lists the steps that turn the present tree (the files as they are now) into the wanted tree. The steps come in five
 * phases:
 *
 *   1. Set the attributes of directories. Such a step fails if its directory has changed since it was read, so it must
 *      come before the steps that add or remove entries.
 *   2. Remove the files and directories that are not in the wanted tree, which frees space in quotas. A directory has
 *      to wait for phase 4 if it contains a file that phase 3 moves elsewhere.
 *   3. From the top down, create, rename or update each file of the wanted tree. A file that is in the way is renamed
 *      to a temporary name.
 *   4. Remove the remaining directories that are not in the wanted tree, if phase 3 has emptied them.
 *   5. Set the mtimes of the directories. */
#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "trees.h"

/* ---- matching the names of each wanted file with those of its counterpart in the present tree ---- */

static void match_names(struct tree_name *wanted, struct tree_name *now)
{
	wanted->match = now;
	now->match = wanted;
}

static void match_in_place(struct tree_name *dir)
{
	TREES_EACH_CHILD (wanted, dir) {
		struct tree_name *now = trees_find_rival(wanted);

		if (now != NULL && now->file == wanted->file->counterpart)
			match_names(wanted, now);
		match_in_place(wanted);
	}
}

/* Detect renames of `f`, a file of the wanted tree. If `f` should be named "b", but is currently named "a", link these
 * two names through `match`. Names that already have a `match` are skipped. */
static void match_moved(const struct tree_file *f)
{
	struct tree_name *now = f->counterpart->names;

	for (struct tree_name *wanted = f->names; wanted != NULL; wanted = wanted->next_name) {
		while (now != NULL && now->match != NULL)
			now = now->next_name;
		if (wanted->match == NULL && now != NULL)
			match_names(wanted, now);
	}
}

/* ---- steps ---- */

/* Returns the path that `now`, a name in the present tree, will have after the steps planned so far. The caller frees
 * the result. */
static char *present_path(const struct tree_name *now)
{
	char *dir, *path;

	if (now->parent == NULL || (now->is_placed && now->match != NULL))
		return mem_strdup(now->match->key);
	dir = present_path(now->parent);
	if (now->aside != 0)
		path = mem_printf("%s%s" TREES_ASIDE_PREFIX "%llu-%u", dir,
		                  dir[0] != '\0' ? "/" : "",
		                  (unsigned long long)now->file->attr.ino, now->aside);
	else
		path = mem_printf("%s%s%s", dir, dir[0] != '\0' ? "/" : "", now->text);
	free(dir);
	return path;
}

static void add_step(struct trees *t, struct tree_step step)
{
	if (step.name->aside != 0 && step.kind == RESTORE_RENAME && !step.name->is_placed)
		t->n_aside++;
	else if (step.name->aside != 0 &&
	         (step.kind == RESTORE_RENAME || step.kind == RESTORE_REMOVE))
		t->n_aside--;
	step.leaves_aside = t->n_aside > 0;
	t->steps = mem_grow(t->steps, &t->cap_steps, t->n_steps + 1, sizeof(step));
	t->steps[t->n_steps++] = step;
}

static bool needs_update(const struct tree_name *wanted)
{
	return wanted->match != NULL &&
	       (wanted->file->likeness != TREE_SAME || wanted->file->replaces);
}

static void update_dirs(struct trees *t, struct tree_name *wanted)
{
	if (trees_is_dir(wanted) && needs_update(wanted))
		add_step(t, (struct tree_step){RESTORE_UPDATE, present_path(wanted->match),
		                               .name = wanted->match, .wanted = wanted->file});
	TREES_EACH_CHILD (child, wanted)
		update_dirs(t, child);
}

/* ---- removing ---- */

/* Plan the removal of each file that exists in the present tree but not in the wanted tree. Start at `now`, a name in
 * the present tree, and include everything below it. Returns whether `now` will be gone from its directory.
 *
 * A file with `is_spared` set, such as one that belongs to a session, is normally kept. It is removed only if a wanted
 * file needs its path, or the path of a directory above it. `is_in_way` means that a wanted file needs the path of a
 * directory above `now`. */
static bool remove_unmatched(struct trees *t, struct tree_name *now, bool is_in_way, bool is_last)
{
	const struct tree_name *rival = trees_find_rival(now);
	const size_t first = t->n_steps;
	bool is_empty = true;

	if (now->match == NULL && now->is_placed)
		return true;
	if (now->match != NULL ? now->match->is_skipped : rival != NULL && rival->is_skipped)
		return now->is_placed;
	/* This symbolic link will be replaced by another symbolic link. Do not remove it yet: place_names() plans the
	 * removal directly before the creation. Clients that watch the directory see the two steps as one rename only
	 * if they are adjacent. */
	if (!is_last && now->match == NULL && S_ISLNK(now->file->attr.mode) && rival != NULL &&
	    S_ISLNK(rival->file->attr.mode))
		return false;
	is_in_way = now->match == NULL && (is_in_way || rival != NULL);
	TREES_EACH_CHILD (child, now)
		is_empty &= remove_unmatched(t, child, is_in_way, is_last);
	if (now->match != NULL)
		return now->is_placed;
	now->is_left = !is_in_way && now->file->is_spared && is_last;
	if (!is_empty || (!is_in_way && (now->is_frame || now->file->is_spared)))
		return false;
	for (size_t i = first; i < t->n_steps; i++)
		t->steps[i].is_implied = true;
	add_step(t, (struct tree_step){RESTORE_REMOVE, present_path(now), .name = now});
	now->is_placed = now->parent->is_touched = true;
	return true;
}

/* ---- creating the names of the wanted tree ---- */

/* Plan a rename of `now`, a name in the present tree. With `is_final`, the file gets its name from the wanted tree.
 * Otherwise it gets a temporary name. */
static void rename_present(struct trees *t, struct tree_name *now, bool is_final)
{
	const struct tree_file *f = now->file;
	char *from = present_path(now);

	if (is_final)
		now->is_placed = true;
	else
		now->aside = (unsigned)t->n_steps + 1;
	add_step(t,
	         (struct tree_step){RESTORE_RENAME, present_path(now), from, now,
	                            .is_link = f->attr.nlink > 1 || (f->counterpart != NULL &&
	                                                             f->counterpart->n_names > 1)});
	now->parent->is_touched = true;
}

static void create_name(struct trees *t, struct tree_name *wanted)
{
	struct tree_file *f = wanted->file;
	struct tree_step step = {
	        RESTORE_LINK,
	        mem_strdup(wanted->key),
	        .name = wanted,
	        .wanted = f,
	        .is_link = true,
	        .is_implied = wanted->parent->match == NULL && !wanted->parent->is_frame};

	if (f->counterpart != NULL) {
		for (step.name = f->counterpart->names; step.name->match == NULL;)
			step.name = step.name->next_name;
		step.from = present_path(step.name);
	} else if (f->source != NULL) {
		step.from = mem_strdup(f->source->key);
	} else {
		step.kind = f->is_alive ? RESTORE_LINK : RESTORE_CREATE;
		step.is_link = f->is_alive;
		f->source = wanted;
	}
	add_step(t, step);
}

static void place_names(struct trees *t, struct tree_name *dir)
{
	TREES_EACH_CHILD (wanted, dir) {
		struct tree_name *there = trees_find_name(dir->match, wanted->text),
		                 *now = wanted->match;

		if (wanted->is_skipped && now == NULL)
			continue;
		if (there != NULL && there->match == NULL && S_ISLNK(there->file->attr.mode))
			(void)remove_unmatched(t, there, true, true);
		if (there != NULL && there != now && !there->is_placed)
			rename_present(t, there, false);
		if (now == NULL)
			create_name(t, wanted);
		else if (there != now)
			rename_present(t, now, true);
		dir->is_touched |= now == NULL || there != now;
		if (now != NULL)
			now->is_placed = true;
		if (!trees_is_dir(wanted) && needs_update(wanted) && wanted->file->source == NULL) {
			wanted->file->source = wanted;
			dir->is_touched |= wanted->file->replaces;
			add_step(t, (struct tree_step){RESTORE_UPDATE, mem_strdup(wanted->key),
			                               .name = now, .wanted = wanted->file});
		}
		place_names(t, wanted);
	}
}

static void set_times(struct trees *t, struct tree_name *wanted)
{
	struct tree_name *now = wanted->match;
	const bool is_touched = wanted->is_touched || (now != NULL && now->is_touched);

	if (wanted->is_skipped)
		return;
	TREES_EACH_CHILD (child, wanted)
		set_times(t, child);
	if (now == NULL ? is_touched
	                : wanted->is_listed && (is_touched || now->file->attr.mtime_ns !=
	                                                              wanted->file->attr.mtime_ns))
		add_step(t, (struct tree_step){RESTORE_MTIME, mem_strdup(wanted->key),
		                               .name = now != NULL ? now : wanted,
		                               .wanted = wanted->file, .is_implied = is_touched});
}

void trees_list_steps(struct trees *t)
{
	rfs_check(t->n_steps == 0 &&
	          t->wanted.root->match == t->present.root); /* after trees_pair() */
	match_in_place(t->wanted.root);
	for (const struct tree_file *f = t->files; f != NULL; f = f->next)
		if (f->counterpart != NULL && !f->names->is_present)
			match_moved(f);
	update_dirs(t, t->wanted.root);
	(void)remove_unmatched(t, t->present.root, false, false);
	place_names(t, t->wanted.root);
	(void)remove_unmatched(t, t->present.root, false, true);
	if (t->sets_dir_times)
		set_times(t, t->wanted.root);
}
