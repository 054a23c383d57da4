/* Finds a key's first and last change between two neighbouring history points. A read at a time between the points
 * needs them (model/exact.h). If the first change is after that time, the read can use the older point. If the last
 * change is before that time, the read can use the newer point.
 *
 * Every change at or below a key updates an inode there, even if a name is created and removed again. So it is enough
 * to examine inodes. An inode's before-image (saved old value) at the older point records its first change. Its version
 * at the newer point is its last change. An inode has not changed unless it has an image or is new. In the directories
 * above the key, only the names on the key's path matter.
 *
 * If a timestamp is not known, the search errs on the safe side: it assumes an earlier time for a first change, and a
 * later time for a last change. */
#include "pages.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include "../../model/exact.h"
#include "../../model/key_table.h"
#include "past_rights.h"
#include "past_tree.h"

/* This value of past_cursor.point means that the search has reached its last phase, which visits the inodes created
 * between the two history points. past_cursor.first is then an inode number. */
#define IN_NEW_INODES PAST_CURSOR_MAX

struct gap_search {
	struct store *s;
	const struct fs_op *op;
	struct fs_str key;
	/* If this is not empty, only paths with this prefix are examined. Otherwise `key` and all paths below it
	 * are. */
	struct buf prefix;
	const struct record_point *before;
	struct past_tree from, to;
	struct past_inode old, now;
	uint64_t work_end;
	/* The leader's clock was set back between the two history points, so their timestamps cannot be trusted. */
	bool has_wrong_dates;
	struct exact_gap gap;
};

/* ---- the log indexes and timestamps of changes ---- */

static struct exact_moment first_change_of(const struct gap_search *g,
                                           const struct record_image *image)
{
	const struct exact_moment after = g->gap.after;

	if (image->first_change == 0 || image->first_change > after.index)
		return (struct exact_moment){0};
	if (image->first_change == after.index)
		return after;
	return (struct exact_moment){MAX(image->first_change, g->before->until_index),
	                             MAX(image->first_date_ns, g->before->until_date_ns)};
}

/* Returns the log index and the timestamp of the last change of the inode `n`. `index` is the log entry of that change.
 * Returns all 0 if the older history point already contains the change. The timestamp is only an upper bound: it is the
 * ctime of `n`, which a later entry may have set. */
static struct exact_moment last_change_of(const struct gap_search *g, uint64_t index,
                                          const struct store_inode *n)
{
	const struct exact_moment after = g->gap.after;

	if (index <= g->gap.before.index)
		return (struct exact_moment){0};
	if (index >= after.index || g->has_wrong_dates)
		return after;
	return (struct exact_moment){index, MIN((uint64_t)n->attr.ctime_ns, after.date_ns)};
}

static void note_if_later(struct gap_search *g, struct exact_moment m)
{
	if (m.index != 0 && exact_is_later(g->op, m))
		g->gap.next_index = MIN(g->gap.next_index, m.index);
}

/* ---- examining one inode ---- */

static bool covers_name(struct gap_search *g, struct past_tree *t, struct record_name at)
{
	const struct fs_str prefix = {(const char *)g->prefix.data, (uint32_t)g->prefix.len};
	const bool is_in_table = at.dir == store_paths_table(g->s);
	struct record_dentry d;
	struct fs_str dir;

	if (is_in_table)
		return store_past_dentry(t, at.dir, at.cookie, &d) == 0 && d.ino != 0 &&
		       (key_table_is_name(FS_ROOT_INO, g->key) ||
		        (prefix.len > 0 ? key_table_begins_with(d.name, prefix)
		                        : key_table_is_within(d.name, g->key)));
	if (store_past_dir_path(t, at.dir) != 0)
		return false;
	dir = t->dir_path.text;
	if (prefix.len == 0)
		return fs_str_cmp(dir, g->key) == 0 || access_path_is_below(dir, g->key);
	if (fs_str_cmp(dir, g->key) != 0)
		return fs_str_has_prefix(dir, prefix);
	return store_past_dentry(t, at.dir, at.cookie, &d) == 0 &&
	       fs_str_has_prefix(d.name, g->op->past.name);
}

/* Whether one of the file's hard links lies below the requested key, and the caller may see the file. */
static bool covers_file(struct gap_search *g, struct past_tree *t, const struct past_inode *file)
{
	const struct store_inode *n = &file->n;
	struct record_name at = {n->parent, n->cookie};
	bool is_covered = covers_name(g, t, at);
	struct past_walk w;

	if (!is_covered && !S_ISDIR(n->attr.mode) && n->attr.nlink > 1) {
		store_past_walk_open(t, &w, (struct past_subject){RECORD_NAME, n->attr.ino, 0});
		while (!is_covered && store_past_walk_next(&w) == 1)
			is_covered = w.image.state == IMAGE_KEPT &&
			             record_get_numbers(w.image.value, &at, sizeof(at)) == NULL &&
			             covers_name(g, t, at);
		store_past_walk_close(&w);
	}
	return is_covered && store_past_level(t, file) >= ACCESS_STAT;
}

static bool load_linked(struct past_tree *t, uint64_t ino, struct past_inode *out)
{
	return store_past_inode(t, ino, out) == 0 && out->n.attr.nlink > 0;
}

/* Find the first and the last change of the inode `ino` between the two history points, and add them to the result. A
 * change is added only for a tree in which the inode lies on or below the requested path. If the caller found the inode
 * on that path, `counts_at` is the tree in which it did. If `counts_at` is NULL and the search is recursive, this
 * function checks the inode's path in both trees. */
static void visit_inode(struct gap_search *g, uint64_t ino, const struct past_tree *counts_at)
{
	const struct store_inode *a = &g->old.n, *b = &g->now.n;
	const bool was = load_linked(&g->from, ino, &g->old),
	           is = load_linked(&g->to, ino, &g->now);
	const bool searches = counts_at == NULL && (g->op->flags & FS_F_RECURSIVE) != 0;
	struct exact_moment first = {0}, last = {0};
	struct record_image image;

	if (was && is && a->is_unkept == b->is_unkept && a->attr.version == b->attr.version)
		return;
	if (was &&
	    store_past_record(&g->from, (struct past_subject){RECORD_INODE, ino, 0}, &image) == 0)
		first = first_change_of(g, &image);
	/* While the history was off for a directory, its changes left no trace. So assume that it last changed at the
	 * latest possible time. */
	if (is)
		last = was && a->is_unkept && !b->is_unkept ? g->gap.after
		                                            : last_change_of(g, b->attr.version, b);
	note_if_later(g, first);
	note_if_later(g, last);
	if (was && is && a->is_unkept && b->is_unkept)
		return;
	if (counts_at == &g->from || (searches && was && covers_file(g, &g->from, &g->old)))
		exact_add_first(&g->gap, first);
	if (counts_at == &g->to || (searches && is && covers_file(g, &g->to, &g->now)))
		exact_add_last(&g->gap, last);
}

/* ---- following the requested path ---- */

static void visit_name(struct gap_search *g, struct past_tree *t, const struct past_inode *dir,
                       uint64_t cookie, const struct past_inode *file)
{
	const struct past_subject of = {RECORD_DENTRY, dir->n.attr.ino, cookie};
	const struct store_inode *older =
	        dir->n.attr.version < file->n.attr.version ? &dir->n : &file->n;
	struct record_image image;
	struct record_dentry d;

	if (t == &g->from && store_past_record(t, of, &image) == 0)
		exact_add_first(&g->gap, first_change_of(g, &image));
	if (t == &g->to && store_past_dentry(t, of.first, cookie, &d) == 0)
		exact_add_last(&g->gap, last_change_of(g, d.since, older));
}

/* Add the changes of each component of a path, and of the inode at its end, to the result. If a component is missing,
 * add the changes of its directory instead, because the name may have been created and removed between the two history
 * points. Returns whether the path exists and is not a directory. */
static bool visit_path(struct gap_search *g, struct past_tree *t, struct fs_str path)
{
	struct fs_str rest = path, name;
	struct past_inode at, next;
	uint64_t cookie;
	int rc = store_past_inode(t, FS_ROOT_INO, &at);

	if (rc != 0)
		return false;
	while (key_table_path_next(path, &rest, &name) &&
	       (rc = store_past_lookup(t, &at, name, &next, &cookie)) == 0) {
		visit_name(g, t, &at, cookie, &next);
		at = next;
	}
	if (rc == 0 || rc == -ENOENT)
		visit_inode(g, at.n.attr.ino, t);
	return rc == 0 && !S_ISDIR(at.n.attr.mode);
}

/* Examine the requested path at both history points. Returns true if it is a file at both, so that nothing lies below
 * it and no other inode needs to be examined. */
static bool visit_key(struct gap_search *g)
{
	const bool was_file = visit_path(g, &g->from, g->key),
	           is_file = visit_path(g, &g->to, g->key);

	if (was_file && is_file)
		return true;
	/* Some etcd keys are stored in the hidden directory .raft/keys, and not at their paths. A key below the
	 * requested path may have been created and removed there between the two history points. So the changes of
	 * .raft/keys count too. */
	if (store_past_resolve(&g->to, FS_STR(KEY_TABLE_NAME), &g->now) == 0) {
		(void)visit_path(g, &g->from, FS_STR(KEY_TABLE_NAME));
		(void)visit_path(g, &g->to, FS_STR(KEY_TABLE_NAME));
	}
	return false;
}

/* ---- examining all changed inodes. A function here returns false if it must stop because the page is full. ---- */

static void visit_listed(void *gap_search, struct past_subject of)
{
	struct gap_search *g = gap_search;
	struct record_image image;

	if (of.kind == RECORD_INODE)
		visit_inode(g, of.first, NULL);
	else if (of.kind == RECORD_DENTRY && (g->op->flags & FS_F_RECURSIVE) == 0 &&
	         store_past_record(&g->from, of, &image) == 0)
		note_if_later(g, first_change_of(g, &image));
}

/* Examine the records whose old values are saved at the older history point, or at dropped points between the two.
 * Between two pages of the search, old values may move from a dropped point to an older one. So begin with the newest
 * point, in order to miss none. */
static bool visit_lists(struct gap_search *g)
{
	struct past_cursor *next = &g->gap.cursor;
	size_t i = store_points_before(g->s, next->point != 0 ? next->point + 1 : g->to.point);

	while (i-- > 0 && g->s->points->at[i].stamp.index >= g->from.point) {
		const struct record_point *p = &g->s->points->at[i];

		if (p->stamp.index != next->point)
			*next = (struct past_cursor){.point = p->stamp.index};
		if (p->bytes > 0 &&
		    !store_past_visit_list(g->s, next, g->work_end, visit_listed, g))
			return false;
	}
	*next = (struct past_cursor){IN_NEW_INODES, g->to.next_ino, 0};
	return true;
}

static bool visit_new_inodes(struct gap_search *g)
{
	uint64_t *ino = &g->gap.cursor.first;

	*ino = MIN(*ino, g->to.next_ino);
	for (bool is_first = true; *ino > g->from.next_ino; is_first = false) {
		if (!is_first && store_past_page_is_full(g->s, g->work_end))
			return false;
		visit_inode(g, --*ino, NULL);
	}
	return true;
}

static bool visit_changes(struct gap_search *g)
{
	if ((g->op->flags & FS_F_RECURSIVE) != 0 && visit_key(g))
		return true;
	if (g->gap.cursor.point != IN_NEW_INODES && !visit_lists(g))
		return false;
	g->gap.has_first = true;
	return visit_new_inodes(g);
}

/* ---- the operation ---- */

static struct exact_moment moment_of(const struct record_stamp *stamp)
{
	return (struct exact_moment){stamp->index, stamp->date_ns};
}

/* Prepare the search between the two history points. Returns false if none is needed, because the older point shows all
 * keys exactly as they were at the requested time. */
static bool open_gap(struct gap_search *g)
{
	const struct record_point *before = g->before,
	                          *after = store_point_after(g->s, before->stamp.index);
	const uint64_t known = g->op->past.to;

	g->gap.before = moment_of(&before->stamp);
	if (before->until_index == 0 ||
	    exact_is_later(g->op,
	                   (struct exact_moment){before->until_index, before->until_date_ns}))
		return false;
	g->gap.after = moment_of(after != NULL ? &after->stamp : &g->s->past.pending);
	if (g->gap.after.index == before->until_index)
		return false;
	g->has_wrong_dates = !exact_is_later(g->op, g->gap.after);
	if (g->has_wrong_dates)
		g->gap.after.date_ns = g->op->past.from + 1;
	g->gap.is_present = after == NULL;
	g->gap.until_ns = after != NULL ? after->until_date_ns : 0;
	g->gap.next_index = known != 0 ? MIN(known, g->gap.after.index) : g->gap.after.index;
	g->gap.cursor = g->op->past.cursor;
	(void)store_past_open(g->s, before->stamp.index, &g->from);
	(void)store_past_open(g->s, after != NULL ? after->stamp.index : PAST_NOW, &g->to);
	return true;
}

/* A mount chooses the older or the newer point for each file on its own. It shows no names in a directory whose history
 * was off at the older point, because the changes there have left no images.
 *
 * A directory that changed both before and after the requested time shows placeholder attributes. Its inode records its
 * last change apart from changes of its names. That tells whether its mode has changed between the points. */
int store_past_gap(struct store *s, const struct fs_op *op, const struct record_point *before)
{
	const struct fs_str key = etcd_path_of(op->past.path), name = op->past.name;
	struct gap_search g = {s, op, key, .before = before,
	                       .work_end = store_past_work(s) + s->limits.read_budget};
	int rc = key.len > 0 ? fs_path_check(op->past.path) : 0;

	if (rc != 0 || op->past.cursor.point > IN_NEW_INODES ||
	    op->past.cursor.first > IN_NEW_INODES)
		return rc != 0 ? rc : -EINVAL;
	if (name.len > 0 && key.len > 0) {
		buf_put(&g.prefix, key.p, key.len);
		buf_put_u8(&g.prefix, '/');
	}
	buf_put(&g.prefix, name.p, name.len);
	rc = !open_gap(&g) || visit_changes(&g);
	g.gap.has_first |= rc == 1;
	exact_gap_put(&s->out, &g.gap);
	store_past_close(&g.from);
	store_past_close(&g.to);
	buf_free(&g.prefix);
	return s->fail.code != 0 ? STORE_FAILED : rc;
}
