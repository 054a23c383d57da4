/* Tests `raftctl undo` in all simulations with a history. The real code of undo plans how to take back a user's
 * command, and undo_copy.c runs the rest of the undo on a copy of the store. An undo must restore exactly the files
 * from before that command, or fail and change nothing. The expected files come from the simulator's copies of the
 * tree, and not from the history. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/model/key_table.h"
#include "undo_copy.h"

#define EVERY_ENTRIES 12u
#define BACK_MAX      60u /* entries */

struct trial {
	struct past_watch *w;
	raft_index first, last; /* the first and last log entry of the command that is undone */
	bool overlaps;          /* other commands have changed files between these entries */
	/* They have changed the same files, or directories above them. No copy of the tree then shows what an undo must
	 * give. */
	bool is_entangled;
	/* The history points before and after the command. `from` is 0 if it has expired; `to` may be the present. */
	raft_index from, to;
	bool is_split;   /* the dates of the command's changes have a long gap */
	bool has_warned; /* undo has said that it may be incomplete */
};

/* ---- comparing files ---- */

static const struct copied_file *find_at(const struct past_watch *w, raft_index index,
                                         const char *path)
{
	return tree_find_path(&w->entries[index].tree, fs_str_of(path));
}

/* Whether two files are equal, apart from their inode numbers: a restored file gets a new one. NULL stands
 * for a missing file. */
static bool is_alike(const struct copied_file *a, const struct copied_file *b)
{
	struct copied_file renumbered;

	if (a == NULL || b == NULL)
		return a == b;
	renumbered = *a;
	renumbered.attr.ino = b->attr.ino;
	return copied_is_same(&renumbered, b) &&
	       (S_ISDIR(a->attr.mode) || a->attr.mtime_ns == b->attr.mtime_ns);
}

static bool is_changed_by(const struct past_watch *w, raft_index index, const char *path)
{
	const struct copied_file *a = find_at(w, index - 1, path), *b = find_at(w, index, path);

	return !is_alike(a, b) || (a != NULL && a->attr.ino != b->attr.ino);
}

static bool is_changed_in(const struct past_watch *w, raft_index first, raft_index last,
                          const char *path)
{
	while (first <= last && !is_changed_by(w, first, path))
		first++;
	return first <= last;
}

static bool is_same_version(const struct copied_file *a, const struct copied_file *b)
{
	return b != NULL && a->attr.ino == b->attr.ino && a->attr.version == b->attr.version;
}

static bool vanishes(const struct copied_file *f)
{
	return f != NULL && (f->attr.owner != 0 || f->attr.ttl_s != 0);
}

/* ---- finding the log entries of a user's command ---- */

/* A user's command, such as one `rm -r`, can span several log entries. Find the command that contains entry `index`,
 * and set t->first and t->last to its first and last entry.
 *
 * Returns false if an undo of the command cannot be checked. */
static bool find_command(struct trial *t, raft_index index)
{
	const struct watched_entry *all = t->w->entries, *own = &all[index];
	bool has_ended = false;

	if (!own->is_in_history || (own->job == 0 && EXCUSED(CHANGE_NAMES_NO_JOB)))
		return false;
	for (raft_index i = 1; i < t->w->n_entries; i++) {
		if (!all[i].is_in_history && !all[i].owns_tree)
			continue;
		if (all[i].job != own->job || all[i].command != own->command) {
			has_ended = t->first != 0;
		} else if (all[i].is_in_history) {
			t->is_split |= llabs(all[i].date_ns - own->date_ns) >= PAST_COMMAND_GAP_NS;
			t->first = t->first != 0 ? t->first : i;
			t->last = i;
			t->overlaps = has_ended;
		}
	}
	t->to = t->w->n_entries - 1;
	for (const struct watched_point *p = t->w->points; p < t->w->points + t->w->n_points; p++) {
		if (p->p.index < t->first)
			t->from = p->p.index;
		if (p->p.index >= t->last && p->p.index < t->to)
			t->to = p->p.index;
	}
	return true;
}

static bool is_own_entry(const struct trial *t, raft_index i)
{
	const struct watched_entry *all = t->w->entries;

	return all[i].job == all[t->last].job && all[i].command == all[t->last].command;
}

static bool is_changed_by_command(const struct trial *t, raft_index first, raft_index last,
                                  const char *path)
{
	while (first <= last && !(is_own_entry(t, first) && is_changed_by(t->w, first, path)))
		first++;
	return first <= last;
}

/* Collect the old and new versions of the files that the command has changed, or that others have changed meanwhile. */
static struct tree_copy list_changed(const struct trial *t, bool own)
{
	struct tree_copy changed = {0};

	for (raft_index i = t->first; i <= t->last; i++) {
		if (is_own_entry(t, i) != own || !t->w->entries[i].owns_tree)
			continue;
		for (raft_index side = i - 1; side <= i; side++) {
			const struct tree_copy *tree = &t->w->entries[side].tree;

			for (const struct copied_file *f = tree->files; f < tree->files + tree->n;
			     f++) {
				if (!is_changed_by(t->w, i, f->path))
					continue;
				changed.files = mem_grow(changed.files, &changed.cap, changed.n + 1,
				                         sizeof(*f));
				changed.files[changed.n++] = *f;
			}
		}
	}
	return changed;
}

static bool is_entangled(const struct trial *t)
{
	const struct tree_copy own = list_changed(t, true), others = list_changed(t, false);
	bool is = false;

	for (size_t i = 0; !is && i < own.n * others.n; i++) {
		const struct copied_file *a = &own.files[i % own.n], *b = &others.files[i / own.n];

		is = a->attr.ino == b->attr.ino ||
		     key_path_is_within(fs_str_of(a->path), fs_str_of(b->path)) ||
		     key_path_is_within(fs_str_of(b->path), fs_str_of(a->path));
	}
	free(own.files);
	free(others.files);
	return is;
}

/* ---- running the undo ---- */

static void read_newest(void *sim, const struct fs_op *op, struct fs_result *res)
{
	struct sim *s = sim;

	*res = tree_read(s, s->newest, op);
}

/* Let the real code of `raftctl undo` plan its steps. Returns false if it refuses. The caller frees `u`. */
static bool plan_undo(struct trial *t, struct cluster *cluster, struct undo *u)
{
	const bool is_planned = undo_begin(u, cluster, (struct plan_user){.command = "undo"},
	                                   (struct undo_options){0}) == 0 &&
	                        undo_find_number(u, t->last) == 0 && u->part.n > 0 &&
	                        undo_read_changes(u) == 0 && undo_plan(u) == 0;

	t->has_warned = u->loss != HISTORY_LOSS_NONE;
	if (u->loss == HISTORY_LOSS_CERTAIN && t->from != 0)
		sim_fail(t->w->sim, "the undo of entry %llu misses changes that have not expired",
		         ull(t->last));
	for (size_t i = 0; i < u->plan.warnings.n; i++)
		sim_trace(t->w->sim, "undo %llu: raftctl: %s", ull(t->last),
		          u->plan.warnings.at[i]);
	if (u->failure.code != 0)
		sim_trace(t->w->sim, "undo %llu: raftctl: %s", ull(t->last), u->failure.text);
	for (size_t i = 0; i < u->part.n; i++) {
		const struct history_line *line = &u->part.lines[i];

		sim_trace(t->w->sim, "undo %llu: '/%s' had inode %llu at %llu, then %llu",
		          ull(t->last), line->path, ull(line->before.ino), ull(line->from),
		          ull(line->after.ino));
	}
	TREES_EACH_STEP (step, &u->trees)
		sim_trace(t->w->sim, "undo %llu: step %d of '/%s'", ull(t->last), step->kind,
		          step->key);
	return is_planned;
}

bool watch_undo_plan(struct past_watch *w, struct cluster *cluster, raft_index index,
                     struct undo *u)
{
	return plan_undo(&(struct trial){w, .last = index}, cluster, u);
}

/* ---- checks ---- */

/* Whether the undone command has moved a directory above `path`, and a later change has touched the file at its new
 * path. `path` may be the old path or the new one. */
static bool is_changed_after_move(const struct trial *t, const char *path)
{
	const struct tree_copy *before = &t->w->entries[t->first - 1].tree;
	char moved[FS_PATH_BYTES_MAX + 1];

	for (const struct copied_file *dir = before->files; dir < before->files + before->n;
	     dir++) {
		const struct copied_file *after =
		        tree_find_inode(&t->w->entries[t->last].tree, dir->attr.ino);

		if (after == NULL || after->path == dir->path)
			continue;
		if (access_path_is_below(fs_str_of(path), fs_str_of(after->path)) &&
		    is_changed_in(t->w, t->last + 1, t->w->n_entries - 1, path))
			return true;
		if (!access_path_is_below(fs_str_of(path), fs_str_of(dir->path)))
			continue;
		(void)snprintf(moved, sizeof(moved), "%s%s", after->path, path + strlen(dir->path));
		if (is_changed_in(t->w, t->last + 1, t->w->n_entries - 1, moved))
			return true;
	}
	return false;
}

static bool holds_vanishing_file(const struct tree_copy *tree, const char *dir)
{
	for (const struct copied_file *f = tree->files; f < tree->files + tree->n; f++)
		if (vanishes(f) && access_path_is_below(fs_str_of(f->path), fs_str_of(dir)))
			return true;
	return false;
}

/* Whether the file had got an owner when the command first changed it. Getting an owner is itself no change. */
static bool vanishes_at_first_change(const struct trial *t, const char *path)
{
	for (raft_index i = t->first; i <= t->last; i++)
		if (is_changed_by(t->w, i, path))
			return vanishes(find_at(t->w, i - 1, path));
	return false;
}

/* Whether a directory above `path` has replaced a file that vanishes. Undo then skips that directory, and says so. */
static bool is_below_skipped_name(const struct trial *t, const char *path)
{
	const struct tree_copy *before = &t->w->entries[t->first - 1].tree;

	for (const struct copied_file *f = before->files; f < before->files + before->n; f++)
		if (vanishes(f) && access_path_is_below(fs_str_of(path), fs_str_of(f->path)))
			return true;
	return false;
}

/* Whether a file that vanishes is involved at `path`. `got` is the file that undo has left there, or NULL. Undo never
 * changes such a file, but may rename its directory. */
static bool concerns_vanishing_file(const struct trial *t, const char *path,
                                    const struct copied_file *got)
{
	const struct tree_copy *present = watch_past_present(t->w->sim);
	const struct copied_file *now = tree_find_path(present, fs_str_of(path));

	return vanishes(find_at(t->w, t->first - 1, path)) || vanishes(now) ||
	       (vanishes(got) && tree_find_inode(present, got->attr.ino) != NULL) ||
	       (is_alike(got, now) &&
	        (vanishes_at_first_change(t, path) || vanishes(find_at(t->w, t->last, path)) ||
	         holds_vanishing_file(present, path) || is_below_skipped_name(t, path)));
}

/* A path that was changed after the command can still be affected by the undo. It moves back with its directory, a hard
 * link shows the restored contents of its file, and a removed directory comes back if a restored file needs it. */
static bool follows_other_path(const struct trial *t, const char *path,
                               const struct copied_file *got)
{
	const raft_index newest = t->w->n_entries - 1;
	const struct copied_file *now = find_at(t->w, newest, path);

	return is_changed_after_move(t, path) ||
	       (got != NULL && is_changed_in(t->w, t->last + 1, newest, path) &&
	        (now != NULL ? !S_ISDIR(now->attr.mode) && now->attr.nlink > 1
	                     : S_ISDIR(got->attr.mode)));
}

/* Whether the history was off for `path` at some time between the points around the command. Turning the whole
 * history off also deletes the earlier changes. */
static bool was_history_off(const struct trial *t, const char *path)
{
	for (raft_index i = t->from != 0 ? t->from : t->first - 1; i <= t->to; i++) {
		const struct tree_copy *tree = &t->w->entries[i].tree;

		for (const struct copied_file *f = tree->files; f < tree->files + tree->n; f++)
			if (f->mode == PAST_OFF &&
			    (f->dir != 0 ? tree->files[0].mode != PAST_OFF : i >= t->first) &&
			    key_path_is_within(fs_str_of(path), fs_str_of(f->path)))
				return true;
	}
	return false;
}

/* Whether another command has written the file `path` before the next point, even if with the same contents. */
static bool is_rewritten(const struct trial *t, const char *path)
{
	const struct copied_file *f = find_at(t->w, t->to, path);

	return f != NULL && !S_ISDIR(f->attr.mode) && f->attr.version > t->last &&
	       t->w->entries[f->attr.version].is_in_history;
}

/* Whether no point of the history shows the command's change of `path`. Either another command has overwritten the
 * change before the next point, or no point has the version that it has replaced, or both
 * points show the same file or one that vanishes. */
static bool has_left_no_trace(const struct trial *t, const char *path)
{
	const struct past_watch *w = t->w;

	return is_changed_in(w, t->last + 1, t->to, path) || is_rewritten(t, path) ||
	       (find_at(w, t->from, path) != NULL &&
	        is_alike(find_at(w, t->from, path), find_at(w, t->to, path))) ||
	       (vanishes(find_at(w, t->from, path)) && vanishes(find_at(w, t->to, path))) ||
	       (t->from != 0 && is_changed_in(w, t->from + 1, t->first - 1, path));
}

/* Whether another command has created a directory above `path` since the last point before the undone command. The
 * history then lacks the version to restore, and shows only the creation of that directory. */
static bool is_in_new_directory(const struct trial *t, const char *path)
{
	const struct tree_copy *before = &t->w->entries[t->first - 1].tree;

	for (const struct copied_file *dir = before->files; dir < before->files + before->n; dir++)
		if (access_path_is_below(fs_str_of(path), fs_str_of(dir->path)) &&
		    tree_find_inode(&t->w->entries[t->from].tree, dir->attr.ino) == NULL)
			return true;
	return false;
}

/* Whether the command has removed a file `path` that another command had created since the last point. No point shows
 * that file, so an undo can only remove what the command has put there afterwards. */
static bool has_removed_unseen_file(const struct trial *t, const char *path)
{
	const struct copied_file *old = find_at(t->w, t->first - 1, path);
	const struct watched_point *points = t->w->points;

	for (const struct watched_point *p = points; old != NULL && p < points + t->w->n_points;
	     p++)
		if (tree_find_inode(&t->w->entries[p->p.index].tree, old->attr.ino) != NULL)
			return false;
	return old != NULL && tree_find_inode(&t->w->entries[t->last].tree, old->attr.ino) == NULL;
}

/* Whether undo has restored the version of `path` at the first point within the command, because no point has the
 * version or the directory from before the command. Only the command's later changes are then undone. */
static bool is_undone_to_first_point(const struct trial *t, const char *path,
                                     const struct copied_file *got)
{
	const struct past_watch *w = t->w;

	if (!is_changed_in(w, t->from + 1, t->first - 1, path) && !is_in_new_directory(t, path))
		return false;
	for (const struct watched_point *p = w->points; p < w->points + w->n_points; p++)
		if (p->p.index >= t->first)
			return p->p.index < t->last && is_alike(got, find_at(w, p->p.index, path));
	return false;
}

/* Whether only an earlier part of a split command has changed `path`, and the history shows that change as the creation
 * of a directory by another command. Undo then cannot find that part. */
static bool is_of_hidden_part(const struct trial *t, const char *path)
{
	const struct watched_entry *all = t->w->entries;
	raft_index part = t->last; /* the first entry of the last part */

	for (raft_index i = t->last; i >= t->first; i--) {
		if (!is_own_entry(t, i) || !all[i].is_in_history)
			continue;
		if (llabs(all[part].date_ns - all[i].date_ns) >= PAST_COMMAND_GAP_NS)
			break;
		part = i;
	}
	return is_changed_by_command(t, t->first, part - 1, path) &&
	       !is_changed_by_command(t, part, t->last, path) && is_in_new_directory(t, path);
}

/* Whether a completed undo may leave `got` at `path`, although the model expects another file. */
static bool is_excused(const struct trial *t, const char *path, const struct copied_file *got)
{
	const bool is_untouched = is_alike(got, find_at(t->w, t->w->n_entries - 1, path));

	if ((concerns_vanishing_file(t, path, got) && EXCUSED(UNDO_BESIDE_VANISHING_FILES)) ||
	    (follows_other_path(t, path, got) && EXCUSED(UNDO_BESIDE_LATER_CHANGES)) ||
	    (was_history_off(t, path) && EXCUSED(UNDO_WHERE_HISTORY_WAS_OFF)) ||
	    (is_untouched && is_of_hidden_part(t, path) && EXCUSED(UNDO_OF_SPLIT_COMMAND)))
		return true;
	if (!t->has_warned)
		return false;
	return (t->from == 0 || (got == NULL && has_removed_unseen_file(t, path)) ||
	        is_undone_to_first_point(t, path, got) ||
	        (is_untouched && (has_left_no_trace(t, path) || is_in_new_directory(t, path)))) &&
	       EXCUSED(UNDO_WARNS_OF_LOST_VERSIONS);
}

/* Whether the history shows exactly the changes of the command that is undone. This is false if another command has
 * changed the same files between the history points t->from and t->to. */
static bool is_alone(const struct trial *t)
{
	const struct watched_entry *all = t->w->entries;
	const raft_index ends[2][2] = {{t->first - 1, t->from}, {t->last, t->to}};

	for (size_t side = 0; side < 2; side++) {
		const struct tree_copy *own = &all[ends[side][0]].tree;

		for (const struct copied_file *f = own->files; f < own->files + own->n; f++) {
			const struct copied_file *across = find_at(t->w, ends[!side][0], f->path),
			                         *kept = find_at(t->w, ends[side][1], f->path);

			if (!is_same_version(f, across) && !is_same_version(f, kept))
				return false;
		}
	}
	return true;
}

static void trace_file(const struct trial *t, raft_index index, const struct copied_file *f)
{
	const struct fs_attr attr = f != NULL ? f->attr : (struct fs_attr){0};

	sim_trace(t->w->sim, "undo %llu: at %llu inode %llu, version %llu, mode %o, %u links",
	          ull(t->last), ull(index), ull(attr.ino), ull(attr.version), attr.mode,
	          attr.nlink);
}

static void trace_path(const struct trial *t, const char *path, const struct copied_file *got)
{
	sim_trace(t->w->sim, "undo %llu: between the points %llu and %llu", ull(t->last),
	          ull(t->from), ull(t->to));
	for (raft_index i = t->from; i < t->w->n_entries; i++)
		if (i == t->from || is_changed_by(t->w, i, path))
			trace_file(t, i, find_at(t->w, i, path));
	trace_file(t, t->w->n_entries, got);
}

static void check_path(const struct trial *t, const struct tree_copy *result, const char *path,
                       bool is_done)
{
	const struct past_watch *w = t->w;
	const raft_index newest = w->n_entries - 1;
	const struct copied_file *before = find_at(w, t->first - 1, path),
	                         *now = find_at(w, newest, path),
	                         *got = tree_find_path(result, fs_str_of(path));
	/* Whether undo must revert this path, because the undone command has changed it. A temporary file that the
	 * command has created and removed again does not count: a later file of that name must stay. */
	const bool is_own = is_done && is_changed_by_command(t, t->first, t->last, path) &&
	                    (before != NULL || find_at(w, t->last, path) != NULL);

	if (strcmp(path, KEY_TABLE_NAME) == 0) /* this hidden directory is no part of any command */
		return;
	if (is_alike(got, is_own ? before : now))
		return;
	if (is_done && is_excused(t, path, got))
		return;
	trace_path(t, path, got);
	sim_fail(w->sim,
	         "the undo of the entries %llu to %llu gives a wrong '/%s', which they have %s",
	         ull(t->first), ull(t->last), path, is_own ? "changed" : "not changed");
}

static bool has_point(const struct past_watch *w, raft_index index)
{
	for (size_t i = 0; i < w->n_points; i++)
		if (w->points[i].p.index == index)
			return true;
	return false;
}

/* If the history shows that another command has written into a file between two writes of the undone one, the undo
 * must not change that file. */
static void check_shared_file(const struct trial *t, const struct tree_copy *result,
                              const struct copied_file *now)
{
	const struct past_watch *w = t->w;
	bool has_own = false, has_other = false;

	if (!S_ISREG(now->attr.mode) || vanishes(now) ||
	    is_alike(now, tree_find_path(result, fs_str_of(now->path))))
		return;
	for (raft_index i = t->first; i <= t->last; i++) {
		const struct copied_file *f = find_at(w, i, now->path);

		if (f == NULL || f->attr.ino != now->attr.ino)
			return;
		if (!is_changed_by(w, i, now->path) || !has_point(w, i - 1) || !has_point(w, i))
			continue;
		if (has_other && is_own_entry(t, i))
			sim_fail(w->sim,
			         "the undo of the entries %llu to %llu takes back another "
			         "command's change of '/%s'",
			         ull(t->first), ull(t->last), now->path);
		has_other |= has_own && !is_own_entry(t, i);
		has_own |= is_own_entry(t, i);
	}
}

static bool run_and_check(struct trial *t, struct undo *u)
{
	struct past_watch *w = t->w;
	struct undo_copy *copy =
	        undo_copy_new(w, w->sim->seed << 32 ^ w->n_entries << 16 ^ t->last);
	struct tree_copy result;
	const struct tree_copy *now = watch_past_present(w->sim),
	                       *trees[] = {&result, &w->entries[t->first - 1].tree, now};
	const bool is_done = undo_copy_run(copy, u, &result);

	t->is_entangled =
	        is_done && t->overlaps && is_entangled(t) && EXCUSED(UNDO_OF_ENTANGLED_COMMANDS);
	for (size_t k = 0; t->is_entangled && k < now->n; k++)
		check_shared_file(t, &result, &now->files[k]);
	for (size_t i = 0; !t->is_entangled && i < sizeof(trees) / sizeof(trees[0]); i++)
		for (size_t k = 0; k < trees[i]->n; k++)
			check_path(t, &result, trees[i]->files[k].path, is_done);
	free(result.files);
	undo_copy_free(copy);
	return is_done;
}

/* Whether the history needs a point before `f` vanishes: since the last point before the command, an ordinary file has
 * had its name or inode, or a directory above it was created or changed. */
static bool needs_point(const struct trial *t, const struct copied_file *f)
{
	const struct tree_copy *now = watch_past_present(t->w->sim);

	for (raft_index i = t->from; i < t->w->n_entries; i++) {
		const struct copied_file *named = find_at(t->w, i, f->path),
		                         *same = tree_find_inode(&t->w->entries[i].tree,
		                                                 f->attr.ino);

		if ((named != NULL && !vanishes(named)) || (same != NULL && !vanishes(same)))
			return true;
	}
	for (const struct copied_file *dir = now->files; dir < now->files + now->n; dir++)
		if (access_path_is_below(fs_str_of(f->path), fs_str_of(dir->path)) &&
		    is_changed_in(t->w, t->from + 1, t->w->n_entries - 1, dir->path))
			return true;
	return false;
}

/* The history has the versions for this undo. It must still have them after all owned files have vanished. */
static void check_after_vanishing(struct trial *t)
{
	const struct tree_copy *now = watch_past_present(t->w->sim);
	struct undo u;
	struct undo_copy *copy;
	const bool continues = t->last == t->w->n_entries - 1;
	size_t n_owned = 0;

	for (const struct copied_file *f = now->files; f < now->files + now->n; f++) {
		if (f->attr.owner != 0 && needs_point(t, f) && EXCUSED(UNDO_COPY_HAS_NO_LEADER))
			return;
		n_owned += f->attr.owner != 0;
	}
	if (n_owned == 0 && !continues)
		return;
	copy = undo_copy_new(t->w, 0);
	for (const struct copied_file *f = now->files; f < now->files + now->n; f++)
		if (f->attr.owner != 0)
			undo_copy_expire(copy, f->attr.owner);
	if (continues)
		undo_copy_continue(copy, &t->w->entries[t->last]);
	t->w->sim->totals.undos_after_vanishing += plan_undo(t, undo_copy_cluster(copy), &u);
	if (u.reason == UNDO_GAP)
		sim_fail(t->w->sim, "a file that has vanished blocks the undo of entry %llu: %s",
		         ull(t->last), u.failure.text);
	undo_end(&u);
	undo_copy_free(copy);
}

/* Whether both the command and another one have changed the path of `gap`, whose history is off. Such entries may lie
 * outside of t->first to t->last, so is_alone() does not see them. */
static bool is_shared_without_history(const struct trial *t, const struct history_gap *gap)
{
	bool by_own = false, by_other = false;

	for (raft_index i = gap->from + 1; i <= gap->to && i < t->w->n_entries; i++) {
		const struct copied_file *old = find_at(t->w, i - 1, gap->key);

		if (old == NULL || is_same_version(old, find_at(t->w, i, gap->key)))
			continue;
		by_own |= is_own_entry(t, i);
		by_other |= !is_own_entry(t, i);
	}
	return by_own && by_other && was_history_off(t, gap->key);
}

/* Whether the command has created the name of `gap` at a position that another name with the same hash had before.
 * A removed name also leaves a placeholder for itself, if such a name has the next position. */
static bool reuses_colliding_position(const struct trial *t, const struct history_gap *gap)
{
	const struct copied_file *created = find_at(t->w, t->last, gap->key);

	if (created == NULL || find_at(t->w, t->first - 1, gap->key) != NULL)
		return false;
	for (raft_index i = 1; i < t->first; i++) {
		const struct tree_copy *tree = &t->w->entries[i].tree;

		for (const struct copied_file *f = tree->files; f < tree->files + tree->n; f++)
			if (f->dir == created->dir && f->path != created->path &&
			    (f->cookie == created->cookie || (f->cookie == created->cookie + 1 &&
			                                      t->w->sim->plan.name_hashes != 0)))
				return true;
	}
	return false;
}

/* Whether the undo of a command with a long gap refuses, or warns that it is incomplete. It cannot know of a part that
 * has expired. */
static bool admits_split(struct trial *t, struct cluster *cluster)
{
	struct undo u;
	const bool admits =
	        !plan_undo(t, cluster, &u) || u.other_part != 0 || t->has_warned || t->from == 0;

	undo_end(&u);
	cluster_drop_replies(cluster);
	return admits;
}

static void try_undo(struct past_watch *w, raft_index index)
{
	struct cluster newest = cluster_of_answers(read_newest, w->sim);
	struct sim_totals *totals = &w->sim->totals;
	struct trial t = {.w = w};
	struct undo u;
	bool is_done;

	if (!find_command(&t, index) ||
	    (t.is_split && admits_split(&t, &newest) && EXCUSED(UNDO_OF_SPLIT_COMMAND)))
		return;
	is_done = plan_undo(&t, &newest, &u) && run_and_check(&t, &u);
	if (is_done && is_own_entry(&t, w->points[0].p.index) && w->points[0].p.kind != PAST_START)
		sim_fail(w->sim, "entry %llu is undone, although its command has partly expired",
		         ull(t.last));
	if (!is_done &&
	    ((t.from != 0 && u.reason == UNDO_GAP && !t.overlaps && is_alone(&t) &&
	      !is_shared_without_history(&t, &u.gap) &&
	      !(reuses_colliding_position(&t, &u.gap) && EXCUSED(COLLIDING_NAME_BLOCKS_UNDO))) ||
	     !EXCUSED(UNDO_MAY_REFUSE)))
		sim_fail(w->sim,
		         "the undo of entry %llu is refused without need, for the reason %d",
		         ull(t.last), u.reason);
	totals->undone += is_done;
	totals->undos_refused += !is_done;
	totals->undo_gaps += u.reason == UNDO_GAP;
	totals->undos_overlapping += is_done && t.overlaps && !t.is_entangled;
	undo_end(&u);
	cluster_drop_replies(&newest);
	if (is_done)
		check_after_vanishing(&t);
}

/* Choose a log entry that is hard to undo, or return 0 if there is none. Such an entry directly follows a change of
 * another user command, with no history point between the two. Only then can the history lack a version that undo
 * needs. A uniform choice among all entries would rarely test that. */
static raft_index draw_merged_change(const struct past_watch *w, struct rng *rng)
{
	raft_index drawn = 0, previous = 0;
	size_t next_point = 0, n = 0;

	for (raft_index i = 1; i < w->n_entries; i++) {
		if (!w->entries[i].is_in_history)
			continue;
		while (next_point < w->n_points && w->points[next_point].p.index < i)
			next_point++;
		if (next_point > 0 && w->points[next_point - 1].p.index < previous &&
		    w->entries[i].command != w->entries[previous].command &&
		    rng_below(rng, ++n) == 0)
			drawn = i;
		previous = i;
	}
	return drawn;
}

void watch_undo_applied(struct past_watch *w, const struct store_cmd *cmd)
{
	const raft_index newest = w->n_entries - 1;
	struct rng rng = {w->sim->seed << 24 ^ newest};
	const bool drops = cmd != NULL && cmd->op->kind == FS_OP_PAST_DROP &&
	                   cmd->op->past.points_len > 0 && w->n_points > 1 &&
	                   get_le64(cmd->op->past.points) < w->points[0].p.index;

	w->entries[newest].command = cmd != NULL ? cmd->origin.source.command : 0;
	w->entries[newest].date_ns = (int64_t)w->last_change.date_ns;
	if (w->sim->plan.editors != 0 && w->n_points == 1 && w->points[0].p.index == newest &&
	    w->entries[newest].tree.n == 1)
		undo_cases_try_late_point(w);
	if (w->mode == PAST_OFF || (rng_below(&rng, EVERY_ENTRIES) != 0 && !drops))
		return;
	if (!w->has_tried_case && w->mode == PAST_ON && w->sim->plan.editors != 0) {
		w->has_tried_case = true;
		undo_cases_try_one(w);
	}
	/* When the oldest point is dropped, the oldest command is the likeliest to have lost changes. */
	try_undo(w, drops ? w->points[1].p.index : newest);
	try_undo(w, draw_merged_change(w, &rng));
	try_undo(w, newest - rng_below(&rng, newest < BACK_MAX ? newest : BACK_MAX));
	try_undo(w, newest - rng_below(&rng, newest));
}
