/* Guesses which changes belong to one user command. Mounts and nodes before release 0.3.0 did not record that.
 *
 * Such a mount has one session for all its processes, and a script runs commands as quickly as an editor makes its
 * system calls. So neither the session nor the time tells where a command ends. Two changes belong together only if
 * they have the same session and user, no pause is between them, and the second one completes the first in one of these
 * ways:
 *
 * - It fills an empty file, or appends to a file that ends after whole blocks.
 * - It sets the times of a written file, or the mode or owner of a new private file (cp -p, install).
 * - It gives a new file the mode or owner of the file that it replaces.
 * - It renames a new file over another one, or from a temporary name (sed -i, rsync).
 * - It creates a file under a name that was just freed, or removes the backup (vim).
 * - It creates something in a new directory (cp -r), or removes the directory of removed files (rm -r).
 *
 * Changes between the same two history points also form one group if they have the same author and directory. For files
 * that change too often to keep each version, the same author is enough. */
#include "links.h"

#include <string.h>
#include <sys/param.h>
#include "../../model/access.h"
#include "../../model/editor_files.h"

#define BLOCK_BYTES 512u
/* link_steps() sorts the changes between two history points into groups, one for each probable command. It compares a
 * change with at most this many groups. */
#define SERIES_MAX 64u

/* ---- classifying one change ---- */

bool history_change_is_scratch(const struct past_change *c)
{
	const char *name = basename(c->path.p);
	const struct fs_attr *a = c->after.ino != 0 ? &c->after : &c->before;

	if (S_ISLNK(a->mode))
		return editor_file_is(name, EDITOR_LOCK);
	if (!S_ISREG(a->mode))
		return false;
	if (strcmp(name, EDITOR_PROBE_NAME) == 0)
		return c->before.size == 0 && c->after.size == 0;
	return editor_file_is(name, EDITOR_SWAP);
}

static bool is_in_place(const struct history_edit *e)
{
	return e->c.before.ino == e->c.after.ino;
}

static bool continues_file(const struct history_edit *e)
{
	return is_in_place(e) && e->c.before.size % BLOCK_BYTES == 0 &&
	       e->c.after.size > e->c.before.size;
}

bool history_edit_keeps_contents(const struct history_edit *e)
{
	return is_in_place(e) && (!e->c.is_written || e->c.before.size + e->c.after.size == 0);
}

static bool overwrites(const struct history_edit *e)
{
	return e->c.before.ino != 0 && e->c.after.ino != 0 && !S_ISDIR(e->c.after.mode) &&
	       !continues_file(e);
}

bool history_edit_is_busy(const struct history_edit *e)
{
	if (e->c.stamp.job != 0)
		return e->c.is_sampled;
	return e->c.is_sampled && overwrites(e);
}

/* ---- comparing two changes ---- */

struct history_edit *history_edit_root(struct history_edit *e)
{
	for (; e->joined != NULL; e = e->joined)
		if (e->joined->joined != NULL)
			e->joined = e->joined->joined;
	return e;
}

static void join_edits(struct history_edit *a, struct history_edit *b)
{
	a = history_edit_root(a);
	b = history_edit_root(b);
	if (a != b)
		b->joined = a;
}

/* Whether two changes come from the same client: they have the same host, user and session.
 *
 * A change may have no session (0), for two reasons:
 * - It is one of several changes between two history points, and its session was not recorded. It matches any session.
 * - It came through etcd's API, where each request is a command of its own. It matches no other change. */
static bool has_same_author(const struct history_edit *a, const struct history_edit *b)
{
	const struct past_stamp *x = &a->c.stamp, *y = &b->c.stamp;

	if (x->has_uid != y->has_uid || x->uid != y->uid || fs_str_cmp(x->author, y->author) != 0)
		return false;
	if (x->session != 0 && y->session != 0)
		return x->session == y->session;
	return (x->session != 0 || !a->step.is_exact) && (y->session != 0 || !b->step.is_exact);
}

static bool follows(const struct history_edit *earlier, const struct history_edit *e)
{
	return earlier != NULL && has_same_author(earlier, e) && !history_edit_is_busy(earlier) &&
	       !history_edit_is_busy(e) &&
	       e->step.first_ns - earlier->step.last_ns <= HISTORY_PAUSE_NS;
}

static bool ends_with_tilde(struct fs_str path)
{
	return path.len > 0 && path.p[path.len - 1] == '~';
}

/* Whether `e` gives a new file the mode or owner of the file that it replaces. `old` is the removal of that file, or
 * NULL. */
static bool restores_rights(const struct history_edit *old, const struct history_edit *e)
{
	const struct fs_attr *a = &e->c.before, *b = &e->c.after;

	return old != NULL && (a->mode == b->mode || b->mode == old->c.before.mode) &&
	       (a->uid == b->uid || b->uid == old->c.before.uid) &&
	       (a->gid == b->gid || b->gid == old->c.before.gid);
}

/* Whether `e` finishes the work of `last`, the previous change of the same name, in one of the ways listed at the top
 * of this file. */
static bool completes(const struct history_edit *last, const struct history_edit *e)
{
	const struct fs_attr *a = &e->c.before, *b = &e->c.after;

	if (a->ino == 0)
		return !S_ISDIR(b->mode) && !S_ISDIR(last->c.before.mode);
	if (b->ino == 0)
		return ends_with_tilde(e->c.path);
	if (!is_in_place(e) || last->source != NULL)
		return false;
	if (!history_edit_keeps_contents(e))
		return continues_file(e);
	if (a->mode == b->mode && a->uid == b->uid && a->gid == b->gid)
		return a->mtime_ns != b->mtime_ns;
	return last->birth != NULL && ((last->birth->c.after.mode & 077) == 0 ||
	                               restores_rights(last->birth->replaced, e));
}

/* Whether the rename `e` moves a newly written file into place: it replaces another file, or its old name looks
 * temporary. */
static bool publishes(const struct history_edit *e)
{
	const char *old_name = basename(e->source->c.path.p);

	return e->c.before.ino != 0 || old_name[0] == '.' || strstr(old_name, "tmp") != NULL;
}

/* ---- the changes between two consecutive history points ---- */

/* Put two changes into one group, because the same log entry has made both. A rename consists of two such changes: a
 * removal and a creation. In that case, set the creation's `source` to the removal. */
static void link_same_entry(struct history_edit *a, struct history_edit *b)
{
	join_edits(a, b);
	if (a->c.after.ino == 0 && a->c.before.ino == b->c.after.ino)
		b->source = a;
	if (b->c.after.ino == 0 && b->c.before.ino == a->c.after.ino)
		a->source = b;
}

static struct fs_str dir_of(struct fs_str path)
{
	return (struct fs_str){path.p, (uint32_t)(basename(path.p) - path.p)};
}

/* Whether two changes between the same two history points are probably the work of one program. */
static bool is_same_series(const struct history_edit *a, const struct history_edit *b)
{
	return has_same_author(a, b) && overwrites(a) == overwrites(b) &&
	       history_edit_is_busy(a) == history_edit_is_busy(b) &&
	       (history_edit_is_busy(a) || fs_str_cmp(dir_of(a->c.path), dir_of(b->c.path)) == 0);
}

static void link_steps(struct history_edit **edits, size_t n)
{
	/* One change from each group found so far; later changes are compared with it. If the group has a change with a
	 * known session, that one is used, because an unknown session would match every session. */
	struct history_edit *series[SERIES_MAX];
	size_t n_series = 0;

	for (size_t i = 0; i < n; i++) {
		struct history_edit *e = edits[i];
		size_t k = 0;

		if (i > 0 && edits[i - 1]->c.from != e->c.from)
			n_series = 0;
		else if (i > 0 && edits[i - 1]->c.stamp.index == e->c.stamp.index)
			link_same_entry(edits[i - 1], e);
		while (k < MIN(n_series, SERIES_MAX) && !is_same_series(series[k], e))
			k++;
		if (k == MIN(n_series, SERIES_MAX)) {
			series[n_series++ % SERIES_MAX] = e;
			continue;
		}
		join_edits(series[k], e);
		if (e->c.stamp.session != 0)
			series[k] = e;
	}
}

/* ---- the changes of one name ---- */

static struct history_edit *find_edit(struct history_edit *table, const char *path, size_t len)
{
	struct history_edit *found;

	HASH_FIND(hh, table, path, len, found);
	return found;
}

static void remember_edit(struct history_edit **table, struct history_edit *e)
{
	struct history_edit *old = find_edit(*table, e->c.path.p, e->c.path.len);

	if (old != NULL)
		HASH_DELETE(hh, *table, old);
	HASH_ADD_KEYPTR(hh, *table, e->c.path.p, e->c.path.len, e);
}

static void link_names(struct history_edit **edits, size_t n)
{
	struct history_edit *table = NULL;

	for (size_t i = 0; i < n; i++) {
		struct history_edit *e = edits[i],
		                    *last = find_edit(table, e->c.path.p, e->c.path.len);
		const bool is_next = follows(last, e);

		if (is_next && completes(last, e))
			join_edits(last, e);
		if (e->c.before.ino == 0 && is_next)
			e->replaced = last;
		if (e->c.before.ino == 0 && e->source == NULL)
			e->birth = e;
		else if (is_next && (e->c.after.ino == 0 || history_edit_keeps_contents(e) ||
		                     (is_in_place(e) && e->c.after.size > e->c.before.size)))
			e->birth = last->birth;
		/* Chain the changes of a new file, back to its creation. The file may turn out to be a temporary file
		 * that is renamed to its final name. The loop below then puts the whole chain into one group. */
		if (e->birth != NULL && e->birth != e)
			e->previous = last;
		remember_edit(&table, e);
	}
	HASH_CLEAR(hh, table);
	for (size_t i = 0; i < n; i++) {
		struct history_edit *e = edits[i];

		if (e->source != NULL && e->source->birth != NULL && publishes(e))
			for (struct history_edit *p = e->source; p != NULL; p = p->previous)
				join_edits(p, e);
	}
}

/* ---- the changes in one directory ---- */

/* Detect `cp -r`: put the creation `e` into one group with the creation of the directories above it. With `removes`,
 * detect `rm -r` in the same way for removals. `table` maps each directory's path to its creation or removal. If `e`
 * does not fit a directory's group, another command is working in that directory, so the group accepts no more
 * changes. */
static void link_to_dirs(struct history_edit *table, struct history_edit *e, bool removes)
{
	const bool fits =
	        removes ? e->c.after.ino == 0 && !e->is_moved
	                : (e->c.before.ino == 0 && e->source == NULL) || !e->step.is_exact;

	for (size_t len = e->c.path.len; table != NULL && len-- > 0;) {
		struct history_edit *dir =
		        e->c.path.p[len] == '/' ? find_edit(table, e->c.path.p, len) : NULL;

		if (dir == NULL || dir->is_closed)
			continue;
		if (fits && has_same_author(dir, e) && !history_edit_is_busy(e) &&
		    (removes ? dir->edge_ns - e->step.last_ns : e->step.first_ns - dir->edge_ns) <=
		            HISTORY_PAUSE_NS)
			join_edits(dir, e);
		dir->is_closed = history_edit_root(dir) != history_edit_root(e);
		dir->edge_ns = removes ? e->step.first_ns : e->step.last_ns;
	}
}

/* Stop adding changes to the group of a directory once `e` creates, removes or renames a directory at the same path.
 * Changes on the other side of `e` concern a different directory. A rename has this effect on all subdirectories too.
 * `table` maps each directory's path to its creation or removal. */
static void close_dirs(struct history_edit *table, const struct history_edit *e)
{
	struct history_edit *dir = find_edit(table, e->c.path.p, e->c.path.len);

	if (is_in_place(e) || !(S_ISDIR(e->c.before.mode) || S_ISDIR(e->c.after.mode)))
		return;
	if (dir != NULL)
		dir->is_closed = true;
	if (e->source == NULL && !e->is_moved)
		return;
	for (dir = table; dir != NULL; dir = dir->hh.next)
		dir->is_closed |= access_path_is_below(dir->c.path, e->c.path);
}

/* Group the changes inside a new directory with its creation, as for `cp -r`. With `removes`, go backwards in time
 * instead, and group the removals inside a directory with its own removal, as for `rm -r`. */
static void link_dirs(struct history_edit **edits, size_t n, bool removes)
{
	struct history_edit *table = NULL;

	for (size_t i = 0; i < n; i++) {
		struct history_edit *e = edits[removes ? n - 1 - i : i];
		const struct fs_attr *dir = removes ? &e->c.before : &e->c.after,
		                     *none = removes ? &e->c.after : &e->c.before;

		link_to_dirs(table, e, removes);
		close_dirs(table, e);
		if (S_ISDIR(dir->mode) && none->ino == 0 && e->source == NULL && !e->is_moved) {
			e->edge_ns = removes ? e->step.first_ns : e->step.last_ns;
			remember_edit(&table, e);
		}
	}
	HASH_CLEAR(hh, table);
}

void history_link_edits(struct history_edit **edits, size_t n)
{
	link_steps(edits, n);
	for (size_t i = 0; i < n; i++)
		if (edits[i]->source != NULL)
			edits[i]->source->is_moved = true;
	link_names(edits, n);
	link_dirs(edits, n, false);
	link_dirs(edits, n, true);
}
