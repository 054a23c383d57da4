/* Builds two trees (undo.h) of the files that `raftctl undo` affects: the old tree from the history, and the present
 * tree. Refuses the undo if a needed version is missing from the history, or if another command changed one of these
 * files in the middle of the changes being undone. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../cluster/pipeline.h"
#include "../../model/key_table.h"
#include "../../model/shown.h"
#include "../settings.h"
#include "undo_priv.h"

/* ---- changes of other commands ---- */

static int check_no_gap(struct undo *u)
{
	const char *key = u->key != NULL ? u->key : "";
	const int rc = history_find_gap(u->cluster, &u->part, u->is_job, key, &u->gap);
	char later[48] = "the current one";

	if (rc != 0)
		return cluster_explain_history(u->cluster, key, rc, false, &u->failure);
	if (u->gap.from == 0)
		return 0;
	if (u->gap.to != PAST_NOW)
		(void)snprintf(later, sizeof(later), "the one at history point %" PRIu64,
		               u->gap.to);
	u->reason = UNDO_GAP;
	return failure_set(&u->failure, RFS_ENOTKEPT,
	                   "%s: both command %" PRIu64
	                   " and another command changed this path, and the version in between was "
	                   "not kept in the history. So undo cannot separate their changes. "
	                   "The nearest kept versions are the one at history point %" PRIu64
	                   " and %s. Nothing was changed",
	                   shown_key(u->gap.key), u->part.number, u->gap.from, later);
}

static int check_unshared(struct undo *u)
{
	for (const struct history_line *line = u->part.lines; line < u->part.lines + u->part.n;
	     line++) {
		if (line->other_index == 0 || history_is_vanishing(&line->before, &line->after))
			continue;
		u->reason = UNDO_SHARED;
		return failure_offer(
		        &u->failure, RFS_EPRECONDITION,
		        SHELL_LINE("raftctl", "log", shell_key(line->path).text).text,
		        "another command changed %s while the command or job that you want "
		        "to undo was running. The undo would overwrite that change, so "
		        "nothing was changed. To list the changes",
		        line->path);
	}
	return 0;
}

/* Check that the history still has all changes of the command or job being undone. Refuse the undo if the earliest of
 * these changes are certainly lost. Only warn if changes may be lost, or if the user asked for a partial undo. */
static int check_complete(struct undo *u)
{
	const char *what = u->is_job ? "job" : "command";
	const int rc = history_find_loss(u->cluster, &u->history, &u->part, u->is_job, &u->loss);

	if (rc != 0)
		return cluster_explain_history(u->cluster, "history", rc, false, &u->failure);
	if (u->loss == HISTORY_LOSS_NONE)
		return 0;
	(void)progress_end(u->plan.user.progress);
	if (u->loss == HISTORY_LOSS_CERTAIN && u->cut_index == 0 && !u->options.skips_missing) {
		u->reason = UNDO_EXPIRED;
		return failure_set(
		        &u->failure, RFS_ENOTKEPT,
		        "the history no longer has the first changes of this %s. " UNDO_NOTHING_DONE
		        ". To undo the rest, add --skip-missing",
		        what);
	}
	plan_warn(
	        &u->plan,
	        "the history is missing versions from the time of the %s being undone, so the undo "
	        "may be incomplete",
	        what);
	u->is_partial = true;
	return 0;
}

static bool is_created_and_gone(struct undo *u, const struct history_line *line)
{
	return line->before.ino == 0 && cluster_resolve(u->cluster, line->path, strlen(line->path),
	                                                &(struct fs_attr){0}) == -ENOENT;
}

/* Call this if the command being undone changed an editor's scratch files, such as swap files. u->part, the list of
 * changes to undo, omits them.
 *
 * If the command also removed the directory that held a scratch file, the file should be restored with that directory.
 * So this function makes undo read the directory from an earlier history point, at which the file still existed. Other
 * scratch files are only reported as skipped, because an editor creates and removes its swap file itself. */
static void add_scratch_files(struct undo *u)
{
	struct history_found *g = &u->part, all = {0};
	const struct history_query q = {u->key != NULL ? u->key : "", g->span.first - 1,
	                                g->span.last, .has_scratch = true, .choice = &g->choice};

	(void)history_find_newest(u->cluster, &q, &all, &u->failure);
	for (const struct history_line *line = all.lines; line < all.lines + all.n; line++) {
		struct history_line *known = history_found_line(g, line->path);

		if (known == NULL && !is_created_and_gone(u, line)) {
			undo_skip(u, line->path, UNDO_SCRATCH);
		} else if (known != NULL && line->from < known->from) {
			known->from = line->from;
			g->from = line->from < g->from ? line->from : g->from;
		}
	}
	history_found_free(&all);
}

/* Nothing records whether the command has also changed a directory whose history is off. So list each such directory
 * that the undo would cover. */
static void list_off_dirs(struct undo *u)
{
	const struct access_table *t = u->rights.table;
	const struct fs_str key = fs_str_of(u->key != NULL ? u->key : "");

	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++)
		if (dir->history == PAST_OFF &&
		    (key_path_is_within(dir->path, key) || key_path_is_within(key, dir->path)))
			text_list_add(&u->off_dirs, "%.*s", (int)dir->path.len, dir->path.p);
}

static int ignore_change(const struct past_change *, void *)
{
	return 0;
}

/* The same for the directories whose history is on again. Only the history shows these, so this search is skipped if
 * no directory has ever had settings of its own. */
static int list_former_off_paths(struct undo *u)
{
	const struct access_table *t = u->rights.table;
	SCOPED(text_list_free) struct text_list paths = {0};
	const struct history_query q = {u->key != NULL ? u->key : "", u->part.from, PAST_NOW,
	                                .off_paths = &paths};
	const int rc =
	        t->last_zone != 0 ? history_read_steps(u->cluster, &q, ignore_change, NULL) : 0;

	for (size_t i = 0; i < paths.n; i++)
		if (history_find_off_dir(t, paths.at[i]) == NULL)
			text_list_add(&u->former_off_paths, "%s", paths.at[i]);
	return rc == 0 ? 0 : cluster_explain_history(u->cluster, q.key, rc, false, &u->failure);
}

/* ---- building the old and the present tree (undo.h) ---- */

/* Set undo_name(now)->is_changed if the file was changed again after the command being undone. `now` is a name in the
 * present tree. `point` is the history point just after the command. `then` has the attributes that the name had at
 * `point`; then->ino is 0 if the name did not exist. */
static void note_then(struct tree_name *now, uint64_t point, const struct fs_attr *then)
{
	const struct fs_attr *attr = &now->file->attr;

	undo_name(now)->is_changed = then->ino != attr->ino || then->version != attr->version;
	undo_name(now)->then_point = point;
	undo_name(now)->then_ino = undo_name(now)->is_changed && point != PAST_NOW ? then->ino : 0;
	if (point == PAST_NOW && then->ino == attr->ino && S_ISDIR(attr->mode))
		undo_name(now)->is_changed = then->mode != attr->mode || then->uid != attr->uid ||
		                             then->gid != attr->gid;
}

/* Add the file that `line` describes to the old and the present tree. `now` has the file's present attributes, or is
 * NULL if they are not known. For a directory, the old attributes are read from the history point line->from, because
 * the attributes in line->before may be newer than that point. */
static void add_line(struct undo *u, const struct history_line *line, const struct fs_attr *now,
                     bool is_of_undo)
{
	struct tree_name *name = undo_add_key(u, line->path, PAST_NOW, now), *old = NULL;

	if (name != NULL) {
		note_then(name, line->to, &line->after);
		undo_name(name)->is_moved_back |= is_of_undo && line->verb == HISTORY_RENAMED;
	}
	if (line->before.ino != 0 || is_of_undo)
		old = undo_add_key(u, line->old_path, line->from,
		                   is_of_undo || S_ISDIR(line->before.mode) ? NULL : &line->before);
	if (name != NULL && old != NULL && !is_of_undo && !line->is_replaced)
		undo_name(name)->keeps_names = undo_name(old)->keeps_names = true;
}

struct present_key {
	struct fs_attr attr;
	bool is_known;
};

static int take_present(void *present_key, struct cluster_call *call)
{
	struct present_key *key = present_key;
	const int rc = call->result.err;

	key->is_known = rc == -ENOENT || (rc == 0 && call->result.has_attr);
	key->attr = rc == 0 ? call->result.attr : (struct fs_attr){0};
	return cluster_is_unanswered(rc) || rc == -EINTR ? rc : 0;
}

/* Prefetch the ancestor directories of `path`, as they were at the history point `point`. Skip the ancestors that
 * `path` shares with the path `previous`, because an earlier call has requested them. */
static void request_parents(struct cluster *cluster, const char *path, const char *previous,
                            uint64_t point)
{
	cluster->at = cluster_at(point);
	for (size_t n = 0; path[n] != '\0'; n++)
		if (path[n] == '/' && strncmp(path, previous, n + 1) != 0)
			cluster_resolve_ahead(cluster, path, n);
	cluster->at = 0;
}

/* For each change in `g`, add its path to the old and the present tree. The present attributes are fetched in a
 * pipeline, to save a round trip for each name. If such a request fails, add_line() repeats it. */
static void add_lines(struct undo *u, const struct history_found *g, bool is_of_undo)
{
	struct present_key *keys = mem_calloc(g->n + 1, sizeof(*keys));
	struct pipeline p = {.cluster = u->cluster};
	const char *last_old_path = "";

	for (size_t i = 0; u->failure.code == 0 && i < g->n; i++) {
		const char *path = g->lines[i].path;

		request_parents(u->cluster, path, i > 0 ? g->lines[i - 1].path : "", PAST_NOW);
		if (g->lines[i].before.ino != 0) {
			request_parents(u->cluster, g->lines[i].old_path, last_old_path,
			                g->lines[i].from);
			last_old_path = g->lines[i].old_path;
		}
		if (path[0] != '\0' && strcmp(path, KEY_TABLE_NAME) != 0)
			(void)pipeline_send(&p,
			                    &(struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(path)},
			                    take_present, &keys[i]);
	}
	if (pipeline_drain(&p) != 0)
		undo_fail(u, u->trees.present.root, p.rc);
	for (size_t i = 0; i < g->n; i++)
		add_line(u, &g->lines[i], keys[i].is_known ? &keys[i].attr : NULL, is_of_undo);
	cluster_drop_ahead(u->cluster);
	free(keys);
}

static int compare_with_line(const void *path, const void *line)
{
	return strcmp(path, ((const struct history_line *)line)->path);
}

/* Find the files that were removed after the change being undone. The undo must not restore such a file, so set its
 * undo_file.lost_key in u->trees.wanted, the tree that was read from the history. */
static void note_lost_files(struct undo *u, const struct history_found *g,
                            const struct history_found *undos)
{
	for (const struct history_line *line = g->lines; line < g->lines + g->n; line++) {
		struct tree_file *before = trees_find_file(&u->trees.wanted, line->before.ino),
		                 *after = trees_find_file(&u->trees.wanted, line->after.ino);

		if (line->after.ino == 0 ||
		    trees_find_path(u->trees.present.root, fs_str_of(line->path)) != NULL ||
		    (undos->n > 0 && bsearch(line->path, undos->lines, undos->n, sizeof(*line),
		                             compare_with_line) != NULL))
			continue;
		if (before != NULL)
			undo_file(before)->lost_key = line->path;
		if (after != NULL)
			undo_file(after)->lost_key = line->path;
	}
	for (size_t i = 0; i < undos->n; i++) {
		const struct history_line *line = &undos->lines[i];
		const bool is_last = i + 1 == undos->n || strcmp(line[1].path, line->path) != 0;
		const struct tree_name *old =
		        trees_find_path(u->trees.wanted.root, fs_str_of(line->path));

		if (is_last && old != NULL && line->after.ino != 0 &&
		    trees_find_path(u->trees.present.root, fs_str_of(line->path)) == NULL)
			undo_file(old->file)->lost_key = line->path;
	}
}

static void compare_with_then(struct undo *u, struct tree_name *dir)
{
	const uint64_t point = undo_name(dir)->then_point, ino = undo_name(dir)->is_changed
	                                                                 ? undo_name(dir)->then_ino
	                                                                 : dir->file->attr.ino;
	SCOPED(dir_list_free) struct dir_list list = {0};
	int rc = 0;

	TREES_EACH_CHILD (child, dir)
		if (undo_name(child)->then_point == 0)
			undo_name(child)->is_changed =
			        point != PAST_NOW || undo_name(dir)->is_changed;
	if (point != PAST_NOW && ino != 0 && u->failure.code == 0)
		rc = undo_list_at(u, point, ino, &list);
	for (size_t i = 0; i < list.n; i++) {
		struct tree_name *child = trees_find_name(dir, list.at[i].name);

		if (child != NULL && undo_name(child)->then_point == 0)
			note_then(child, point, &list.at[i].attr);
	}
	TREES_EACH_CHILD (child, dir)
		undo_name(child)->then_point =
		        undo_name(child)->then_point != 0 ? undo_name(child)->then_point : point;
	if (rc != 0 && rc != -ENOTDIR)
		undo_fail(u, dir, rc);
}

/* Whether the file that `name` refers to had another path in the old tree. `name` must be in the present tree, and
 * name->file->counterpart (the same file in the old tree) must not be NULL. */
static bool is_moved(const struct tree_name *name)
{
	return strcmp(name->key, name->file->counterpart->names->key) != 0;
}

/* Read each directory that the undo will remove, because the undo must remove its files too.
 *
 * A directory that is only renamed back is normally not read, because its files move with it. The exception is a
 * command that has also changed files inside such a directory. */
static bool must_list(const struct undo *u, const struct tree_name *name)
{
	if (name->file->counterpart == NULL)
		return true;
	return u->part.has_inner_changes && name->parent != NULL &&
	       (undo_name(name)->is_moved_back || is_moved(name) || name->parent->is_listed);
}

static bool is_at_or_below(const char *path, const char *dir)
{
	return strcmp(path, dir) == 0 || access_path_is_below(fs_str_of(path), fs_str_of(dir));
}

/* `raftctl undo KEY` undoes only the changes at or below KEY, which is u->key. If the command being undone has renamed
 * a file into or out of KEY, also add the file's other path to the trees, so that the whole rename is undone. If the
 * command changed other paths outside KEY, set u->left_key to one of them. */
static void add_partners(struct undo *u)
{
	const char *key = u->key;
	const struct history_found *all = &u->all;
	bool *is_added = mem_calloc(all->n + 1, sizeof(bool)), has_grown = true;

	while (has_grown) {
		has_grown = false;
		for (size_t i = 0; u->failure.code == 0 && i < all->n; i++) {
			const struct history_line *line = &all->lines[i];

			if (is_added[i] || is_at_or_below(line->path, key))
				continue;
			if (!is_at_or_below(key, line->path)) {
				is_added[i] =
				        trees_find_file(&u->trees.present, line->before.ino) !=
				                NULL ||
				        trees_find_file(&u->trees.wanted, line->after.ino) != NULL;
				has_grown |= is_added[i];
				if (is_added[i])
					add_line(u, line, NULL, false);
			} else if (line->verb == HISTORY_RENAMED ||
			           line->verb == HISTORY_MOVED_AWAY) {
				(void)failure_offer_on_cluster(
				        &u->failure, -EINVAL,
				        SHELL_LINE("raftctl", "undo",
				                   shell_number(all->number).text),
				        "%s last changed when its ancestor directory %s was "
				        "renamed. To undo the command that renamed that directory",
				        key, line->path);
			}
		}
	}
	for (size_t i = all->n; i-- > 0;)
		if (!is_added[i] && !is_at_or_below(all->lines[i].path, key))
			u->left_key = all->lines[i].path;
	free(is_added);
}

/* Whether the user has asked to undo the changes in `dir` too: by naming a key, or because the command worked beside
 * it. */
static bool is_asked_for(const struct undo *u, const char *dir)
{
	for (const struct history_line *line = u->part.lines; line < u->part.lines + u->part.n;
	     line++) {
		const char *slash = strrchr(line->path, '/');
		const size_t len =
		        slash != NULL ? (size_t)(slash - line->path) : strlen(line->path);

		if (key_path_is_within(fs_str_of(dir), (struct fs_str){line->path, (uint32_t)len}))
			return true;
	}
	return u->key != NULL;
}

static void judge_off_dirs(struct undo *u, const struct text_list *dirs)
{
	for (size_t i = 0; i < dirs->n && !u->options.skips_missing; i++)
		if (is_asked_for(u, dirs->at[i]))
			u->is_partial = u->plan.must_ask = true;
}

/* Writing through a link changes its target, so the link's own last change may be its creation long ago. */
static void warn_of_link(struct undo *u)
{
	const struct history_line *line =
	        u->key != NULL ? history_found_line(&u->part, u->key) : NULL;

	if (line == NULL || line->before.ino != 0 || !S_ISLNK(line->after.mode))
		return;
	(void)progress_end(u->plan.user.progress);
	plan_warn(&u->plan,
	          "this removes the symbolic link %s. To undo a change of its target, name the "
	          "target",
	          u->key);
}

int undo_read_changes(struct undo *u)
{
	int rc;

	rfs_check(u->failure.code == 0 && u->part.number != 0);
	if (u->number == 0)
		u->number = u->part.number;
	if ((rc = check_no_gap(u)) != 0 || (rc = check_unshared(u)) != 0) {
		u->needs_revert = !cluster_is_unanswered(rc) && !cluster_is_refused(rc);
		return rc;
	}
	if ((rc = check_complete(u)) != 0 || (rc = undo_warn_of_other_parts(u)) != 0)
		return rc;
	if (u->gap.changes_scratch)
		add_scratch_files(u);
	warn_of_link(u);
	list_off_dirs(u);
	if ((rc = list_former_off_paths(u)) != 0)
		return rc;
	judge_off_dirs(u, &u->off_dirs);
	judge_off_dirs(u, &u->former_off_paths);
	add_lines(u, &u->part, false);
	add_lines(u, &u->undos, true);
	if (u->key != NULL)
		add_partners(u);
	note_lost_files(u, &u->part, &u->undos);
	undo_list_dirs(u, u->trees.present.root, must_list, compare_with_then);
	undo_list_tree(u, u->trees.wanted.root);
	return u->failure.code != 0 ? u->failure.code : undo_warn_of_moved_files(u);
}
