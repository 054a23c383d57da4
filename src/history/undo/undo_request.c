/* Builds two trees (undo.h) of the files that `raftctl undo` affects: the old tree from the history, and the present
 * tree. Refuses the undo if a needed version is missing from the history, or if another command changed one of these
 * files in the middle of the changes being undone. */
#include "undo_request.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../model/key_table.h"
#include "../../raftctl/core/failed.h"
#include "../../raftctl/core/offer.h"
#include "../../cluster/pipeline.h"
#include "../../raftctl/keys/calls/point.h"

/* ---- changes of other commands ---- */

static int check_no_gap(struct undo_request *r)
{
	const char *key = r->key != NULL ? r->key : "";
	const int rc = history_find_gap(r->u.ctl, &r->part, r->is_job, key, &r->gap);
	char later[48] = "the current one";

	if (rc != 0)
		return ctl_past_failed(r->u.ctl, key, rc, false);
	if (r->gap.from == 0)
		return CTL_DONE;
	if (r->gap.to != PAST_NOW)
		(void)snprintf(later, sizeof(later), "the one at history point %" PRIu64,
		               r->gap.to);
	return ctl_error(r->u.ctl, CTL_NO,
	                 "%s: both command %" PRIu64
	                 " and another command changed this path, and the version in between was "
	                 "not kept in the history. So undo cannot separate their changes. "
	                 "The nearest kept versions are the one at history point %" PRIu64
	                 " and %s. Nothing was changed",
	                 r->gap.key[0] != '\0' ? r->gap.key : "/", r->part.number, r->gap.from,
	                 later);
}

static int check_unshared(const struct undo_request *r)
{
	const struct history_found *g = &r->part;

	for (size_t i = 0; i < g->n; i++)
		if (g->lines[i].other_index != 0 &&
		    !history_is_vanishing(&g->lines[i].before, &g->lines[i].after))
			return ctl_offer(
			        r->u.ctl, CTL_NO,
			        SHELL_LINE("raftctl", "log", shell_key(g->lines[i].path).text).text,
			        "another command changed %s while the command or job that you want "
			        "to undo was running. The undo would overwrite that change, so "
			        "nothing was changed. To list the changes",
			        g->lines[i].path);
	return CTL_DONE;
}

/* Check that the history still has all changes of the command or job being undone. Refuse the undo if the earliest of
 * these changes are certainly lost. Only warn if changes may be lost, or if the user asked for a partial undo. */
static int check_complete(struct undo_request *r)
{
	struct undo *u = &r->u;
	const char *what = r->is_job ? "job" : "command";
	const int rc = history_find_loss(u->ctl, &u->history, &r->part, r->is_job, &r->loss);

	if (rc != 0)
		return ctl_past_failed(u->ctl, "history", rc, false);
	if (r->loss == HISTORY_LOSS_NONE)
		return CTL_DONE;
	(void)progress_end(&u->progress);
	if (r->loss == HISTORY_LOSS_CERTAIN && r->cut_index == 0 &&
	    !ctl_has_option(u->ctl, OPT_SKIP_MISSING))
		return ctl_error(
		        u->ctl, CTL_NO,
		        "the history no longer has the first changes of this %s. " UNDO_NOTHING_DONE
		        ". To undo the rest, add --skip-missing",
		        what);
	plan_warn(
	        &u->plan,
	        "the history is missing versions from the time of the %s being undone, so the undo "
	        "may be incomplete",
	        what);
	return CTL_DONE;
}

/* Call this if the command being undone removed an editor's scratch files, such as swap files. r->part, the list of
 * changes to undo, omits these removals.
 *
 * If the command also removed the directory that held a scratch file, the file should be restored with that directory.
 * So this function makes undo read the directory from an earlier history point, at which the file still existed. Other
 * scratch files are only reported as skipped, because an editor normally removes its swap file when it exits. */
static void add_scratch_files(struct undo_request *r)
{
	struct history_found *g = &r->part, all = {0};
	const struct history_query q = {r->key != NULL ? r->key : "", g->span.first - 1, g->span.last,
	                             .has_scratch = true, .choice = &g->choice};

	r->u.status = history_find_newest(r->u.ctl, &q, &all);
	for (const struct history_line *line = all.lines; line < all.lines + all.n; line++) {
		struct history_line *known = history_found_line(g, line->path);

		if (known == NULL && line->verb == HISTORY_REMOVED) {
			undo_skip(&r->u, line->path, UNDO_SCRATCH);
		} else if (known != NULL && line->from < known->from) {
			known->from = line->from;
			g->from = line->from < g->from ? line->from : g->from;
		}
	}
	history_found_free(&all);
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
static void request_parents(struct ctl *ctl, const char *path, const char *previous, uint64_t point)
{
	ctl->cluster->at = cluster_at(point);
	for (size_t n = 0; path[n] != '\0'; n++)
		if (path[n] == '/' && strncmp(path, previous, n + 1) != 0)
			cluster_resolve_ahead(ctl->cluster, path, n);
	ctl->cluster->at = 0;
}

/* For each change in `g`, add its path to the old and the present tree. The present attributes are fetched in a
 * pipeline, to save a round trip for each name. If such a request fails, add_line() repeats it. */
static void add_lines(struct undo *u, const struct history_found *g, bool is_of_undo)
{
	struct present_key *keys = mem_calloc(g->n + 1, sizeof(*keys));
	struct pipeline p = {.cluster = u->ctl->cluster};
	const char *last_old_path = "";

	for (size_t i = 0; u->status == CTL_DONE && i < g->n; i++) {
		const char *path = g->lines[i].path;

		request_parents(u->ctl, path, i > 0 ? g->lines[i - 1].path : "", PAST_NOW);
		if (g->lines[i].before.ino != 0) {
			request_parents(u->ctl, g->lines[i].old_path, last_old_path,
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
	cluster_drop_ahead(u->ctl->cluster);
	free(keys);
}

static const struct tree_name *find_in(const struct tree *t, const char *key)
{
	const struct tree_name *name = t->root;
	struct fs_str rest = fs_str_of(key), part;
	char text[FS_NAME_BYTES_MAX + 1];

	while (key_table_path_next(fs_str_of(key), &rest, &part)) {
		(void)snprintf(text, sizeof(text), "%.*s", (int)part.len, part.p);
		name = trees_find_name(name, text);
	}
	return name;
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

		if (line->after.ino == 0 || find_in(&u->trees.present, line->path) != NULL ||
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
		const struct tree_name *old = find_in(&u->trees.wanted, line->path);

		if (is_last && old != NULL && line->after.ino != 0 &&
		    find_in(&u->trees.present, line->path) == NULL)
			undo_file(old->file)->lost_key = line->path;
	}
}

static void compare_with_then(struct undo *u, struct tree_name *dir)
{
	const uint64_t point = undo_name(dir)->then_point, ino = undo_name(dir)->is_changed
	                                                                 ? undo_name(dir)->then_ino
	                                                                 : dir->file->attr.ino;
	struct dir_list list = {0};
	int rc = 0;

	TREES_EACH_CHILD (child, dir)
		if (undo_name(child)->then_point == 0)
			undo_name(child)->is_changed =
			        point != PAST_NOW || undo_name(dir)->is_changed;
	if (point != PAST_NOW && ino != 0 && u->status == CTL_DONE)
		rc = undo_list_at(u, point, ino, &list);
	for (size_t i = 0; i < list.n; i++) {
		struct tree_name *child = trees_find_name(dir, list.at[i].name);

		if (child != NULL && undo_name(child)->then_point == 0)
			note_then(child, point, &list.at[i].attr);
	}
	TREES_EACH_CHILD (child, dir)
		undo_name(child)->then_point =
		        undo_name(child)->then_point != 0 ? undo_name(child)->then_point : point;
	dir_list_free(&list);
	if (rc != 0 && rc != -ENOTDIR)
		undo_fail(u, dir, rc);
}

/* Whether the file that `name` refers to had another path in the old tree. `name` must be in the present tree, and
 * name->file->counterpart (the same file in the old tree) must not be NULL. */
static bool is_moved(const struct tree_name *name)
{
	return strcmp(name->key, name->file->counterpart->names->key) != 0;
}

static bool must_list(const struct tree_name *name, bool lists_moved)
{
	return trees_is_dir(name) && !name->is_frame && !undo_name(name)->keeps_names &&
	       (name->file->counterpart == NULL ||
	        (lists_moved && name->parent != NULL &&
	         (undo_name(name)->is_moved_back || is_moved(name) || name->parent->is_listed)));
}

/* Prefetch the listings of up to CLUSTER_DIRS_AHEAD directories, starting at `name` and continuing with its siblings.
 * Returns the sibling at which the next call must start, or NULL. */
static const struct tree_name *request_present(struct undo *u, const struct tree_name *name,
                                               bool lists_moved)
{
	for (size_t sent = 0; name != NULL && sent < CLUSTER_DIRS_AHEAD; name = name->hh.next) {
		if (!must_list(name, lists_moved))
			continue;
		undo_list_ahead(u, PAST_NOW, &name->file->attr);
		if (!undo_name(name)->is_changed)
			undo_list_ahead(u, undo_name(name)->then_point, &name->file->attr);
		sent++;
	}
	return name;
}

/* Read each directory that the undo will remove, and add its files to the present tree, because the undo must remove
 * them too.
 *
 * A directory that is only renamed back is normally not read, because its files move with it. Set `lists_moved` to read
 * it anyway. That is needed if the command being undone has also changed files inside such a directory. */
static void list_present(struct undo *u, struct tree_name *name, bool lists_moved)
{
	const struct tree_name *unrequested;

	if (must_list(name, lists_moved)) {
		undo_list_dir(u, name);
		compare_with_then(u, name);
	}
	unrequested = name->children;
	TREES_EACH_CHILD (child, name) {
		if (child == unrequested)
			unrequested = request_present(u, child, lists_moved);
		list_present(u, child, lists_moved);
	}
}

static bool is_at_or_below(const char *path, const char *dir)
{
	return strcmp(path, dir) == 0 || access_path_is_below(fs_str_of(path), fs_str_of(dir));
}

/* `raftctl undo KEY` undoes only the changes at or below KEY, which is r->key. If the command being undone has renamed
 * a file into or out of KEY, also add the file's other path to the trees, so that the whole rename is undone. If the
 * command changed other paths outside KEY, set r->left_key to one of them. */
static void add_partners(struct undo_request *r)
{
	struct undo *u = &r->u;
	const char *key = r->key;
	const struct history_found *all = &r->all;
	bool *is_added = mem_calloc(all->n + 1, sizeof(bool)), has_grown = true;

	while (has_grown) {
		has_grown = false;
		for (size_t i = 0; u->status == CTL_DONE && i < all->n; i++) {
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
			} else if (line->verb == HISTORY_RENAMED || line->verb == HISTORY_MOVED_AWAY) {
				(void)progress_end(&u->progress);
				u->status = ctl_offer(
				        u->ctl, CTL_NO,
				        ctl_on_same_cluster(
				                u->ctl, SHELL_LINE("raftctl", "undo",
				                                   shell_number(all->number).text))
				                .text,
				        "%s last changed when its ancestor directory %s was "
				        "renamed. To undo the command that renamed that directory",
				        key, line->path);
			}
		}
	}
	for (size_t i = all->n; i-- > 0;)
		if (!is_added[i] && !is_at_or_below(all->lines[i].path, key))
			r->left_key = all->lines[i].path;
	free(is_added);
}

int undo_read_request(struct undo_request *r)
{
	struct undo *u = &r->u;

	if (u->status != CTL_DONE)
		return u->status;
	if ((u->status = check_no_gap(r)) != CTL_DONE ||
	    (u->status = check_unshared(r)) != CTL_DONE) {
		u->needs_revert = u->status == CTL_NO;
		return u->status;
	}
	if ((u->status = check_complete(r)) != CTL_DONE)
		return u->status;
	if (r->gap.removes_scratch)
		add_scratch_files(r);
	add_lines(u, &r->part, false);
	add_lines(u, &r->undos, true);
	if (r->key != NULL)
		add_partners(r);
	note_lost_files(u, &r->part, &r->undos);
	list_present(u, u->trees.present.root, r->part.has_inner_changes);
	undo_list_tree(u, u->trees.wanted.root);
	return u->status;
}

void undo_request_free(struct undo_request *r)
{
	cluster_drop_ahead(r->u.ctl->cluster);
	undo_end(&r->u);
	history_found_free(&r->part);
	history_found_free(&r->all);
	history_found_free(&r->undos);
	history_spans_free(r->spans);
}
