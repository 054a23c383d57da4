/* Checks reads of the history at a moment between two of its points. Such a read is answered from one of the two
 * points. watch_past_reads.c already checks what the points contain, so this file checks only the choice of the point.
 * It uses the simulator's copies of the tree: the path that is read, and all files below it, must be the same at the
 * chosen point as at the moment. */
#include "watch_times.h"

#include <sys/param.h>
#include <sys/stat.h>
#include "../../src/model/exact.h"

/* A file's ctime can be this much later than the real time of its change. */
#define AHEAD_NS     (100ull * 1000 * 1000)
#define KEYS_CHECKED 4u

struct moment {
	struct past_watch *w;
	struct store *store;
	/* Three log indexes. `index` is the moment that the check reads. `before` is the history point before it, and
	 * `after` is the next point or the present. */
	uint64_t before, index, after;
	struct when when;
};

static const struct tree_copy *copy_at(const struct moment *m, uint64_t index)
{
	return &m->w->entries[index].tree;
}

static struct exact_search run_search(const struct moment *m, struct exact_search s)
{
	int rc;

	do {
		const struct fs_result res = tree_read(m->w->sim, m->store, &s.op);

		rc = exact_search_take(&s, &res);
	} while (rc == 1);
	if (rc != 0)
		sim_fail(m->w->sim, "the search for entry %llu gives %d", ull(m->index), rc);
	return s;
}

/* ---- choosing a moment ---- */

/* Returns the date of a log entry, taken from the ctime of the files that it has changed. Returns 0 if it has changed
 * none. */
static uint64_t date_of_entry(const struct moment *m, uint64_t index)
{
	const struct tree_copy *t = copy_at(m, index);
	uint64_t date_ns = 0;

	for (const struct copied_file *f = t->files; f < t->files + t->n; f++)
		if (f->attr.version == index)
			date_ns = MAX(date_ns, (uint64_t)f->attr.ctime_ns);
	return date_ns;
}

/* Make the check ask for its moment by date instead of by log index. Do nothing if the date would be ambiguous, because
 * the next change has almost the same date as the last one. */
static void try_date(struct moment *m)
{
	struct when w = {.by = PAST_BY_DATE};
	struct fs_op op;

	for (uint64_t i = m->before + 1; i <= m->after; i++) {
		const uint64_t date_ns = date_of_entry(m, i);

		if (i <= m->index)
			w.value = MAX(w.value, date_ns);
		else if (date_ns != 0 && date_ns <= w.value + AHEAD_NS &&
		         EXCUSED(DATE_IS_AMBIGUOUS))
			return;
	}
	op = when_find_op(&w);
	if (w.value != 0 &&
	    (tree_read(m->w->sim, m->store, &op).value == m->before || !EXCUSED(DATE_IS_AMBIGUOUS)))
		m->when = w;
}

/* ---- reading a whole subtree at the moment ---- */

static bool is_covered(const struct copied_file *f, struct fs_str key)
{
	const struct fs_str path = fs_str_of(f->path);

	return f->mode != PAST_OFF &&
	       (fs_str_cmp(path, key) == 0 || access_path_is_below(path, key));
}

/* Whether the history is off in the nearest ancestor of `path` that exists in the tree `t`. */
static bool is_in_unkept_dir(const struct tree_copy *t, const char *path)
{
	struct fs_str above = fs_str_of(path);
	const struct copied_file *dir = NULL;

	while (dir == NULL && above.len-- > 0)
		if (path[above.len] == '/')
			dir = tree_find_path(t, above);
	return dir != NULL && dir->mode == PAST_OFF;
}

/* Compare the files at or below the path `key` in two trees. Returns a file of `a` that is missing or different in `b`,
 * or NULL.
 *
 * Set `is_b_shown` if `b` is the tree that the history returns. Names are then allowed to be missing from `b` in
 * directories whose history is off. Reading such a name fails with "not kept", which is not a wrong answer. */
static const struct copied_file *find_other(const struct tree_copy *a, const struct tree_copy *b,
                                            struct fs_str key, bool is_b_shown)
{
	for (const struct copied_file *f = a->files; f < a->files + a->n; f++) {
		const struct copied_file *g =
		        is_covered(f, key) ? tree_find_path(b, fs_str_of(f->path)) : f;

		if (g == NULL && is_b_shown && is_in_unkept_dir(b, f->path))
			continue;
		if (g == NULL || (g != f && g->mode != PAST_OFF && !copied_is_same(f, g)))
			return f;
	}
	return NULL;
}

static bool is_untouched(const struct moment *m, struct fs_str key, bool is_dir)
{
	const struct copied_file *first = tree_find_path(copy_at(m, m->before), key);

	for (uint64_t i = m->before; i <= m->after; i++) {
		const struct copied_file *f = tree_find_path(copy_at(m, i), key);

		if (f == NULL || S_ISDIR(f->attr.mode) != is_dir || f->mode == PAST_OFF ||
		    f->attr.ino != first->attr.ino || f->attr.version != first->attr.version)
			return false;
	}
	return true;
}

static bool may_be_unkept(const struct moment *m, struct fs_str path)
{
	if (is_untouched(m, path, true))
		return EXCUSED(TREE_MAY_BE_UNKEPT);
	return !is_untouched(m, path, false) && EXCUSED(MOMENT_IS_NOT_KEPT);
}

static void check_key(const struct moment *m, const char *path)
{
	const struct fs_str key = fs_str_of(path);
	const uint64_t at = run_search(m, exact_search_key(&m->when, key, false)).at;
	const struct tree_copy *then = copy_at(m, m->index),
	                       *shown = copy_at(m, exact_index_of(at));
	const struct copied_file *f;

	if (at == 0 && !may_be_unkept(m, key))
		sim_fail(m->w->sim, "'/%s' has not changed, but entry %llu is not exact", path,
		         ull(m->index));
	if (at != 0 && ((f = find_other(then, shown, key, true)) != NULL ||
	                (f = find_other(shown, then, key, false)) != NULL))
		sim_fail(m->w->sim, "entry %llu is taken for %llu, but '/%s' differs",
		         ull(m->index), ull(exact_index_of(at)), f->path);
}

/* ---- reading single files at the moment ---- */

/* Whether the inode `then` of the moment differs from that at the log index `index`. */
static bool differs_at(const struct moment *m, uint64_t index, const struct fs_attr *then)
{
	const struct copied_file *f = tree_find_inode(copy_at(m, index), then->ino);

	return f == NULL || f->attr.version != then->version;
}

static bool has_attr_of_moment(const struct moment *m, const struct fs_attr *got,
                               const struct fs_attr *then)
{
	const bool has_mode =
	        got->mode == then->mode && got->uid == then->uid && got->gid == then->gid;

	if (got->ino != then->ino || got->size != then->size)
		return false;
	if (has_mode && got->mtime_ns == then->mtime_ns)
		return true;
	return S_ISDIR(then->mode) && (got->atime_ns | got->mtime_ns | got->ctime_ns) == 0 &&
	       (has_mode || (got->mode & ~0111u) == S_IFDIR) && differs_at(m, m->after, then) &&
	       EXCUSED(DIRECTORY_SHOWS_PLACEHOLDERS);
}

static void check_file(const struct moment *m, uint64_t at, const char *path)
{
	const struct fs_op op = {FS_OP_RESOLVE, .at = at, .path = fs_str_of(path)};
	const struct copied_file *f = tree_find_path(copy_at(m, m->index), op.path);
	const struct fs_result res = tree_read(m->w->sim, m->store, &op);

	if (f != NULL && f->mode == PAST_OFF &&
	    (res.err != 0 || (S_ISDIR(f->attr.mode) && EXCUSED(DIRECTORY_WITHOUT_HISTORY))))
		return;
	if (res.err == RFS_ENOTKEPT && may_be_unkept(m, op.path))
		return;
	if (f == NULL ? res.err == 0 : res.err != 0 || !has_attr_of_moment(m, &res.attr, &f->attr))
		sim_fail(m->w->sim,
		         "'/%s' gives %d and version %llu at entry %llu, between %llu and %llu; "
		         "its version was %llu",
		         path, res.err, ull(res.attr.version), ull(m->index), ull(m->before),
		         ull(m->after), ull(f != NULL ? f->attr.version : 0));
}

void watch_times_check(struct past_watch *w, struct store *store, uint64_t point)
{
	struct moment m = {w, store, point, .after = store_applied(store).index};
	struct store_point p;
	uint64_t at;

	for (size_t i = 0; store_get_point(store, i, &p); i++)
		if (!p.is_dropped && p.index > point)
			m.after = MIN(m.after, p.index);
	if (m.after <= point + 1)
		return;
	m.index = rng_between(&w->rng, point + 1, m.after - 1);
	m.when = (struct when){PAST_BY_INDEX, .value = m.index};
	at = EXACT_BETWEEN | m.index;
	if (rng_permille(&w->rng, 500))
		try_date(&m);
	if (m.when.by == PAST_BY_DATE)
		at = run_search(&m, exact_search_each(&m.when)).at;
	for (unsigned i = 0; i < KEYS_CHECKED; i++) {
		const struct tree_copy *t = copy_at(&m, rng_between(&w->rng, point, m.after));
		const char *path = t->files[rng_below(&w->rng, t->n)].path;

		check_key(&m, path);
		check_file(&m, at, path);
	}
}
