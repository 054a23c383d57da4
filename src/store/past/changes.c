/* Lists the changes of files between two points of the history (FS_OP_PAST_CHANGES).
 *
 * Two trees differ only in the records that have before-images (saved old values) at the points between them. The
 * journal (the j records) lists these images. So the cost of a comparison depends on what has changed, and not on the
 * size of the tree.
 *
 * A client reads the result page by page, and a point may be dropped between two pages. Its images then move to an
 * older point. So the points are read from the newest to the oldest, and no image is missed.
 *
 * The *filter* is the path whose changes the client wants. It also selects the etcd keys at or below this path that are
 * stored in the hidden table of keys. The creation of that table is not reported, because a missing table counts as
 * empty.
 *
 * Several user commands may have changed a file between two points. Only the last one's change is reported, and it
 * *covers* the others (covered.h). With FS_F_EACH and FS_F_NAMES, the result has two more kinds of items, both without
 * attributes. Each covered command gets an item, which precedes the reported change. Changes that cancel each other out
 * get an item with is_sampled. */
#include "pages.h"
#include "past_rights.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include "../../model/key_table.h"
#include "../../model/past_gaps.h"
#include "../records/authors.h"
#include "covered.h"
#include "tags.h"

/* This value of past_cursor.first says that one pair of history points is compared completely. The next page continues
 * with the points before past_cursor.point. That field is the older point of the pair, or lower if
 * find_earlier_change() has ruled out more points. No record has this value or IN_NEW_TABLE in its key. */
#define AFTER_POINT PAST_CURSOR_MAX
/* The cursor is in a newly created table of keys (.raft/keys), and past_cursor.second is the position of the next name
 * to list. */
#define IN_NEW_TABLE (AFTER_POINT - 1)

struct comparison {
	struct store *s;
	struct fs_str filter;
	uint64_t work_end;
	struct past_cursor next;
	/* Compare each history point with the next one, as for `raftctl log`, and not only the first with the last. */
	bool is_log;
	bool lists_covered;
	bool lists_gaps;           /* see past_gaps_put() */
	struct past_source source; /* report only the changes of this job or command */
	/* Several log entries have changed files between the two history points, so a later change may hide an earlier
	 * one. */
	bool may_cover;
	/* A change was left out because the caller may not read its inode, although the caller may read its path. */
	bool hides_change;
	struct past_tree from, to;
	/* The index, the time and the author of the last change that the newer tree contains. */
	struct record_stamp last_change;
	/* The requested path is the same directory in both trees, so the files below it must be compared. */
	bool compares_tree;
	/* The inode number of the hidden directory .raft/keys, or 0 if none of its keys can be at or below the
	 * requested path. */
	uint64_t table;
	/* The inode and the path of the name that is being compared, in the older and in the newer tree. */
	struct past_inode before, after;
	struct store_full_path old_path, path;
	struct buf xattrs;
};

/* ---- reporting one change ---- */

static bool has_other_xattrs(struct comparison *c)
{
	struct engine_bytes record;

	if (store_past_xattrs(&c->from, &c->before, &record) != 0)
		return true;
	buf_clear(&c->xattrs);
	buf_put(&c->xattrs, record.p, record.len);
	return store_past_xattrs(&c->to, &c->after, &record) != 0 ||
	       engine_bytes_cmp(record, (struct engine_bytes){c->xattrs.data, c->xattrs.len}) != 0;
}

/* Whether a file has changed between its older version c->before and its newer one c->after. New hard links and the
 * times of directories do not count. */
static bool has_changed(struct comparison *c)
{
	const struct store_inode *a = &c->before.n, *b = &c->after.n;

	/* The history has no record of the changes in a directory whose history was turned off. So report such a
	 * directory as changed. The client learns the reason when it tries to list the directory. */
	if (!c->is_log && (a->is_unkept || b->is_unkept))
		return true;
	if (a->attr.version == b->attr.version)
		return false;
	if (a->attr.mode != b->attr.mode || a->attr.uid != b->attr.uid ||
	    a->attr.gid != b->attr.gid)
		return true;
	return (!S_ISDIR(a->attr.mode) &&
	        (a->attr.mtime_ns != b->attr.mtime_ns || a->attr.size != b->attr.size ||
	         a->rewritten_at != b->rewritten_at)) ||
	       has_other_xattrs(c);
}

static bool is_between(const struct comparison *c, uint64_t index)
{
	return index > c->from.point && index <= c->to.point;
}

/* Update image->removal to the last removal of a name between the two trees. `image` is the name's first saved old
 * value after the older tree. Dropping history points takes several log entries (see drop.c). Until it has finished,
 * the last removal may still be recorded at a dropped point instead of in `image`. */
static void find_last_removal(struct comparison *c, struct past_subject of,
                              struct record_image *image)
{
	struct record_image later;
	struct image_name own;
	SCOPED(buf_free) struct buf value = {0};
	uint64_t point = c->from.point;

	if (of.kind != RECORD_DENTRY || !c->may_cover || c->s->points->n_dropped == 0)
		return;
	own = store_image_name(image->value);
	while (store_image_seek(c->s, of, point + 1, &later, &point, &value) == 1 &&
	       point < c->to.point)
		if (later.removal.index != 0 &&
		    store_image_takes_removal(own, store_image_name(later.value)))
			image->removal = later.removal;
}

static void load_name_image(struct comparison *c, struct past_subject of,
                            struct record_image *image)
{
	(void)store_past_record(&c->from, of, image);
	find_last_removal(c, of, image);
}

/* Find the log entry to report as the cause of a change. `image` is the saved old value of the changed record. The
 * exact entry is not known if a path has changed only through a directory above it, for example by a rename. The result
 * is then the last change that the newer tree contains. */
static struct record_stamp find_stamp(const struct comparison *c, const struct record_image *image)
{
	const struct store_inode *n = &c->after.n;

	if (n->attr.ino == 0)
		return is_between(c, image->removal.index) ? image->removal : c->last_change;
	/* Any log entry may free a hard link in a removed tree, as background cleanup. That updates the inode's
	 * version, but not its source (the job and command of its last change). */
	if (!is_between(c, n->attr.version) ||
	    (n->attr.version == c->last_change.index &&
	     record_is_same_command(&n->source, &c->last_change.source)))
		return c->last_change;
	return store_stamp_of_inode(n);
}

static bool is_hidden(const struct past_tree *t, const struct past_inode *file, struct fs_str path)
{
	return file->n.attr.ino != 0 && (store_past_level(t, file) < ACCESS_STAT ||
	                                 access_level_of_path(t->s->view, path) < ACCESS_STAT);
}

/* Earlier user commands may have changed the same file between the two history points, and the history did not keep
 * their results. If so, set out->is_sampled, and list these commands if the client asked for them. */
static void put_covered(struct comparison *c, const struct record_image *image,
                        const struct record_stamp *last, struct past_change *out)
{
	struct covered_commands covered = {&c->from, &c->to, .last = *last};

	store_covered_add_image(&covered, image);
	if (out->before.ino != out->after.ino) {
		store_covered_add_file(&covered, &c->from, out->before.ino);
		store_covered_add_file(&covered, &c->to, out->after.ino);
	}
	out->is_sampled |= covered.n > 0;
	if (covered.n > 0 && (out->first_index == 0 || covered.first.index < out->first_index)) {
		out->first_index = covered.first.index;
		out->first_ns = (int64_t)covered.first.date_ns;
	}
	for (size_t i = 0; c->lists_covered && i < covered.n; i++)
		past_change_put(
		        &c->s->out,
		        &(struct past_change){out->from, out->to, out->path, out->old_path,
		                              .stamp = store_stamp_export(c->s, &covered.at[i])});
}

/* Report changes in `dir` that cancel each other out. For example, one user command creates a file, and another removes
 * it before the next history point. The history never saw that file's name, so the report uses the path of `dir`. Call
 * compares_dir() for `dir` first. */
static void put_cancelled(struct comparison *c, uint64_t dir, const struct record_image *image,
                          struct record_stamp last)
{
	struct past_change out = {c->from.point, c->to.point,
	                          .stamp = store_stamp_export(c->s, &last)};
	struct past_inode home;

	if (!c->lists_covered || !c->may_cover || !is_between(c, last.index) || dir == c->table)
		return;
	out.path = out.old_path = c->to.dir_path.text;
	if (store_past_inode(&c->to, dir, &home) != 0 ||
	    store_past_level(&c->to, &home) < ACCESS_READ ||
	    access_level_of_path(c->s->view, out.path) < ACCESS_READ)
		return;
	put_covered(c, image, &last, &out);
	if (out.is_sampled)
		past_change_put(&c->s->out, &out);
}

/* Report that the history of `path` was off in one of the two trees. */
static void put_gap(struct comparison *c, struct fs_str path)
{
	if (c->lists_gaps && access_level_of_path(c->s->view, path) >= ACCESS_READ)
		past_change_put(&c->s->out, &(struct past_change){c->from.point, c->to.point, path,
		                                                  .old_path = path});
}

static void put_change(struct comparison *c, const struct record_image *image)
{
	const struct record_stamp stamp = find_stamp(c, image);
	struct past_change out = {c->from.point, c->to.point, c->path.text, c->old_path.text,
	                          .stamp = store_stamp_export(c->s, &stamp)};

	if (!past_source_has(c->source, stamp.source.job, stamp.source.command))
		return;
	if (is_hidden(&c->from, &c->before, c->old_path.text) ||
	    is_hidden(&c->to, &c->after, c->path.text)) {
		c->hides_change |= access_level_of_path(c->s->view, c->path.text) >= ACCESS_READ &&
		                   fs_str_cmp(c->path.text, c->old_path.text) == 0 &&
		                   !key_table_has_path(c->path.text, &(struct fs_str){0});
		return;
	}
	if (c->before.n.attr.ino != 0)
		out.before = c->before.n.attr;
	if (c->after.n.attr.ino != 0)
		out.after = c->after.n.attr;
	if (is_between(c, image->first_change)) {
		out.first_index = image->first_change;
		out.first_ns = (int64_t)image->first_date_ns;
	}
	out.is_sampled =
	        out.first_index != 0 && out.first_index != stamp.index &&
	        (image->first_command == 0 || image->first_command != stamp.source.command) &&
	        !(S_ISDIR(out.after.mode) && out.before.ino != out.after.ino);
	if (c->may_cover)
		put_covered(c, image, &stamp, &out);
	else if (c->is_log)
		/* Only one visible change lies between the two points, so no version is missing. If the record was also
		 * written earlier, that write was internal, as for a lock. */
		out.is_sampled = false;
	out.is_written = out.before.ino == out.after.ino && !S_ISDIR(out.after.mode) &&
	                 (out.before.size != out.after.size ||
	                  c->before.n.rewritten_at != c->after.n.rewritten_at);
	past_change_put(&c->s->out, &out);
}

/* ---- comparing the records that have changed after a history point ---- */

static bool is_in_filter(const struct comparison *c, struct fs_str path)
{
	return fs_str_cmp(path, c->filter) == 0 || access_path_is_below(path, c->filter);
}

static bool is_table_path(struct fs_str path)
{
	return fs_str_cmp(path, FS_STR(KEY_TABLE_NAME)) == 0;
}

/* Whether the names in `dir` must be compared. That is so for the hidden table of keys, and for a directory that exists
 * in both trees and lies within the requested path in at least one. For such a directory, this also sets dir_path in
 * both trees. */
static bool compares_dir(struct comparison *c, uint64_t dir)
{
	if (dir == c->table)
		return dir != 0;
	return c->compares_tree && store_past_dir_path(&c->to, dir) == 0 &&
	       store_past_dir_path(&c->from, dir) == 0 &&
	       (is_in_filter(c, c->to.dir_path.text) || is_in_filter(c, c->from.dir_path.text));
}

static bool join_path(struct store_full_path *path, struct fs_str dir, struct fs_str name)
{
	const uint32_t len = dir.len > 0 ? dir.len + 1 : 0;

	if (len + name.len > sizeof(path->bytes))
		return false;
	memcpy(path->bytes, dir.p, dir.len);
	path->bytes[dir.len] = '/';
	memcpy(path->bytes + len, name.p, name.len);
	path->text = (struct fs_str){path->bytes, len + name.len};
	return true;
}

/* Set c->old_path and c->path to the paths of `name` in `dir`. Call compares_dir() for `dir` first. Returns
 * false if the name must not be reported. */
static bool set_paths(struct comparison *c, uint64_t dir, struct fs_str name)
{
	if (dir == c->table)
		return (is_table_path(c->filter) || key_table_is_within(name, c->filter)) &&
		       join_path(&c->old_path, FS_STR(KEY_TABLE_NAME), name) &&
		       join_path(&c->path, FS_STR(KEY_TABLE_NAME), name);
	return !is_table_path(name) && join_path(&c->old_path, c->from.dir_path.text, name) &&
	       join_path(&c->path, c->to.dir_path.text, name);
}

static bool load_or_clear(struct past_tree *t, uint64_t ino, struct past_inode *out)
{
	out->n.attr.ino = 0;
	return ino == 0 || (store_past_inode(t, ino, out) == 0 && !store_past_lacks_key(t, out));
}

static void put_name_change(struct comparison *c, uint64_t dir, struct fs_str name, uint64_t before,
                            uint64_t after, const struct record_image *image)
{
	if (before != after && set_paths(c, dir, name) &&
	    load_or_clear(&c->from, before, &c->before) && load_or_clear(&c->to, after, &c->after))
		put_change(c, image);
}

static bool copy_dentry(struct past_tree *t, struct past_subject of, struct record_dentry *d,
                        char name[FS_NAME_BYTES_MAX])
{
	if (store_past_dentry(t, of.first, of.second, d) != 0)
		return false;
	if (d->ino != 0)
		d->name.p = memcpy(name, d->name.p, d->name.len);
	return true;
}

/* The inode that `name` has in the directory `dir` of the tree `t`, or 0. */
static uint64_t find_ino(struct past_tree *t, uint64_t dir, struct fs_str name)
{
	struct record_dentry d;

	return store_past_find_dentry(t, dir, name, &d, &(uint64_t){0}) == 0 ? d.ino : 0;
}

/* Returns the saved old value to use when reporting a newly created name. If the name's position in the directory was
 * in use at the older history point, `image` describes a different name. The new name was then created after the first
 * change of that position, by an unknown command, so only the time of that first change is copied. */
static struct record_image image_of_new_name(const struct record_image *image)
{
	if (image->state == IMAGE_ABSENT)
		return *image;
	return (struct record_image){.first_change = image->first_change,
	                             .first_date_ns = image->first_date_ns};
}

/* Compare the directory entry at one position (cookie) in the older and the newer tree. The two trees may have
 * different names at that position, if these names have the same hash. A name can then also change its position, and is
 * reported at its old position. Call compares_dir() for the directory first. */
static void compare_name(struct comparison *c, struct past_subject of,
                         const struct record_image *image)
{
	const struct record_image of_new = image_of_new_name(image);
	const bool was_hash_unused =
	        image->state == IMAGE_ABSENT && of.second % STORE_DENTRY_ORDINALS == 0;
	char old_name[FS_NAME_BYTES_MAX], name[FS_NAME_BYTES_MAX];
	struct record_dentry old, now;
	uint64_t successor = 0;
	bool is_same;

	if (!copy_dentry(&c->from, of, &old, old_name) || !copy_dentry(&c->to, of, &now, name))
		return;
	is_same = fs_str_cmp(old.name, now.name) == 0;
	if (old.ino != 0)
		successor = is_same ? now.ino : find_ino(&c->to, of.first, old.name);
	if (old.ino != 0 ? old.ino == successor : is_same && image->state == IMAGE_ABSENT)
		put_cancelled(c, of.first, image, image->removal);
	put_name_change(c, of.first, old.name, old.ino, successor, image);
	if (!is_same && now.ino != 0 &&
	    (was_hash_unused || find_ino(&c->from, of.first, now.name) == 0))
		put_name_change(c, of.first, now.name, 0, now.ino, &of_new);
}

/* Report the changed file under its hard link `at`, if it has that name in both the older and the newer tree. */
static void put_under_name(struct comparison *c, struct record_name at,
                           const struct record_image *image)
{
	const struct past_subject of = {RECORD_DENTRY, at.dir, at.cookie};
	const uint64_t ino = c->after.n.attr.ino;
	char name[FS_NAME_BYTES_MAX];
	struct record_dentry now;

	if (compares_dir(c, at.dir) && copy_dentry(&c->to, of, &now, name) && now.ino == ino &&
	    find_ino(&c->from, at.dir, now.name) == ino && set_paths(c, at.dir, now.name))
		put_change(c, image);
}

static void put_under_further_names(struct comparison *c, const struct record_image *image)
{
	struct record_name at;
	struct past_walk w;

	store_past_walk_open(&c->to, &w,
	                     (struct past_subject){RECORD_NAME, c->after.n.attr.ino, 0});
	while (c->s->out.len < 4 * PAST_PAGE_BYTES_MAX && store_past_walk_next(&w) == 1)
		if (w.image.state == IMAGE_KEPT &&
		    record_get_numbers(w.image.value, &at, sizeof(at)) == NULL)
			put_under_name(c, at, image);
	store_past_walk_close(&w);
}

/* Report the directory c->after if its history was turned on or off. */
static void put_gap_of_dir(struct comparison *c)
{
	struct past_tree *kept = c->after.n.is_unkept ? &c->from : &c->to;

	if (c->lists_gaps && c->before.n.is_unkept != c->after.n.is_unkept &&
	    store_past_dir_path(kept, c->after.n.attr.ino) == 0)
		put_gap(c, kept->dir_path.text);
}

static void compare_inode(struct comparison *c, uint64_t ino, const struct record_image *image)
{
	const struct store_inode *n = &c->after.n;
	bool has_one_name;

	if (ino == FS_ROOT_INO || store_past_inode(&c->to, ino, &c->after) != 0 ||
	    n->attr.nlink == 0)
		return;
	has_one_name = S_ISDIR(n->attr.mode) || n->attr.nlink == 1;
	if ((has_one_name && !compares_dir(c, n->parent)) ||
	    store_past_inode(&c->from, ino, &c->before) != 0)
		return;
	put_gap_of_dir(c);
	if (!has_changed(c)) {
		if (has_one_name && !n->has_new_names)
			put_cancelled(c, n->parent, image, store_stamp_of_inode(n));
		return;
	}
	put_under_name(c, (struct record_name){n->parent, n->cookie}, image);
	if (!has_one_name)
		put_under_further_names(c, image);
}

/* Compare one record in the two trees. It is called for each record whose old value is saved at the history point
 * c->next.point. A record may have old values at several points between the trees. Only the earliest one leads to a
 * comparison, so that the record is compared once. */
static void compare_listed(void *comparison, struct past_subject of)
{
	struct comparison *c = comparison;
	const uint64_t point = c->next.point;
	struct record_image image;
	uint64_t first = point;
	int rc;

	if (of.first >= c->from.next_ino || (of.kind != RECORD_INODE && of.kind != RECORD_DENTRY))
		return;
	if (of.kind == RECORD_DENTRY && !compares_dir(c, of.first))
		return;
	rc = point == c->from.point
	             ? store_image_get(c->s, of, point, &image)
	             : store_image_seek(c->s, of, c->from.point, &image, &first, &c->from.image);
	if (rc != 1 || first != point)
		return;
	find_last_removal(c, of, &image);
	if (of.kind == RECORD_INODE)
		compare_inode(c, of.first, &image);
	else
		compare_name(c, of, &image);
}

/* The hidden table of keys (.raft/keys) did not exist in the older tree, so report all its keys as new. The usual
 * comparison misses them, because the history saves no old values for the names in a new directory. Returns false if
 * the page is full. */
static bool list_new_table(struct comparison *c)
{
	const bool continues = c->next.first == IN_NEW_TABLE;
	const struct past_subject from = {RECORD_DENTRY, c->table, continues ? c->next.second : 0};
	struct record_dentry d;
	struct past_walk w;
	int rc;

	store_past_walk_open(&c->to, &w, from);
	for (bool is_first = true; (rc = store_past_walk_next(&w)) == 1; is_first = false) {
		c->next = (struct past_cursor){c->from.point, IN_NEW_TABLE, w.second};
		if (!is_first && store_past_page_is_full(c->s, c->work_end))
			break;
		if (w.image.state == IMAGE_KEPT && record_get_dentry(w.image.value, &d) == NULL)
			put_name_change(c, c->table, d.name, 0, d.ino, &(struct record_image){0});
	}
	store_past_walk_close(&w);
	return rc == 0;
}

/* ---- comparing the trees of two history points ---- */

static uint64_t find_table(struct comparison *c)
{
	struct fs_str name;

	if (key_table_has_path(c->filter, &name) ||
	    store_past_resolve(&c->to, FS_STR(KEY_TABLE_NAME), &c->after) != 0)
		return 0;
	return c->after.n.attr.ino;
}

/* Read the inode at the requested path (c->filter) in the tree `t`. Its inode number is 0 if there is none. Returns
 * false if the history did not keep the inode, or if the store has failed. */
static bool load_filter(struct comparison *c, struct past_tree *t, struct past_inode *out)
{
	const int rc = store_past_resolve(t, c->filter, out);

	if (rc != 0)
		out->n.attr.ino = 0;
	if (rc == RFS_ENOTKEPT || (rc == 0 && out->n.is_unkept))
		put_gap(c, c->filter);
	return rc != RFS_ENOTKEPT && rc != STORE_FAILED;
}

/* Follow the requested path in both trees up to the first component that differs, and read the saved old value of that
 * directory entry. */
static void load_differing_name(struct comparison *c, struct record_image *image)
{
	struct fs_str rest = c->filter, name;
	struct past_inode old, now;

	if (store_past_inode(&c->from, FS_ROOT_INO, &old) != 0 ||
	    store_past_inode(&c->to, FS_ROOT_INO, &now) != 0)
		return;
	while (key_table_path_next(c->filter, &rest, &name)) {
		struct past_subject of = {RECORD_DENTRY, old.n.attr.ino, 0};
		uint64_t cookie = 0;
		const bool was = store_past_lookup(&c->from, &old, name, &old, &of.second) == 0,
		           is = store_past_lookup(&c->to, &now, name, &now, &cookie) == 0;

		if (was && is && old.n.attr.ino == now.n.attr.ino)
			continue;
		of.second = was ? of.second : cookie;
		load_name_image(c, of, image);
		if (!was)
			*image = image_of_new_name(image);
		return;
	}
}

/* Read the saved old value that says when the file at the requested path changed. This is normally the old value of the
 * file's inode or name. But if the file was created or removed together with a directory above it, this reads the old
 * value of that directory's name. */
static void load_filter_image(struct comparison *c, struct record_image *image)
{
	const struct store_inode *a = &c->before.n;

	if (a->attr.ino == c->after.n.attr.ino) {
		(void)store_past_record(&c->from,
		                        (struct past_subject){RECORD_INODE, a->attr.ino, 0}, image);
		return;
	}
	if (a->attr.ino != 0)
		load_name_image(c, (struct past_subject){RECORD_DENTRY, a->parent, a->cookie},
		                image);
	if (!is_between(c, image->removal.index))
		load_differing_name(c, image);
}

/* Compare the file or directory at the requested path itself, and report a change of it if `reports` is set. Returns
 * whether the path is the same directory in both trees. */
static bool compare_filter(struct comparison *c, bool reports)
{
	const struct store_inode *a = &c->before.n, *b = &c->after.n;
	struct record_image image = {0};

	if (!load_filter(c, &c->from, &c->before) || !load_filter(c, &c->to, &c->after) ||
	    (a->attr.ino | b->attr.ino) == 0)
		return false;
	if (reports && (a->attr.ino != b->attr.ino || has_changed(c))) {
		c->old_path.text = c->path.text = c->filter;
		load_filter_image(c, &image);
		put_change(c, &image);
	}
	return a->attr.ino == b->attr.ino && S_ISDIR(a->attr.mode);
}

static int open_trees(struct comparison *c, uint64_t from, uint64_t to)
{
	const struct record_point *last = store_point_at(c->s, to);
	int rc;

	store_past_close(&c->from);
	store_past_close(&c->to);
	rc = store_past_open(c->s, from, &c->from);
	if (rc == 0)
		rc = store_past_open(c->s, to, &c->to);
	if (rc == 0 && last != NULL)
		c->last_change = c->to.point == PAST_NOW && c->s->past.pending.index != 0
		                         ? c->s->past.pending
		                         : last->stamp;
	c->may_cover = rc == 0 && c->is_log &&
	               store_point_at(c->s, from)->until_index != c->last_change.index;
	return rc;
}

/* Report the differences between the trees c->from and c->to. If the previous page of results ended within this
 * comparison, continue at the cursor c->next. Returns false if the page is full. */
static bool compare_trees(struct comparison *c)
{
	const bool begins = c->next.point == 0 || c->next.point >= c->to.point;
	uint64_t end = begins ? c->to.point : c->next.point + 1;
	const struct record_point *p;
	struct tag_search dirs;

	if (c->from.point >= c->to.point)
		return true;
	c->table = find_table(c);
	c->compares_tree = !is_table_path(c->filter) && compare_filter(c, begins);
	if (!c->compares_tree && c->table == 0)
		return true;
	dirs = store_tags_of_dirs(c->compares_tree ? c->before.n.attr.ino : 0, c->table);
	store_tags_widen(c->s, &dirs, c->from.point, c->to.point);
	for (; (p = store_tags_find(c->s, &dirs, c->from.point, end)) != NULL;
	     end = p->stamp.index) {
		if (p->stamp.index != c->next.point) {
			c->next = (struct past_cursor){.point = p->stamp.index};
			if (store_past_page_is_full(c->s, c->work_end) &&
			    p->stamp.index != c->from.point)
				return false;
		}
		if (p->bytes > 0 && c->next.first != IN_NEW_TABLE &&
		    !store_past_visit_list(c->s, &c->next, c->work_end, compare_listed, c))
			return false;
	}
	return c->table < c->from.next_ino || list_new_table(c);
}

/* Find out since which log index `name` has been missing from `dir`. The name must be missing in the older tree,
 * c->from. Returns at least `index`.
 *
 * The search looks for the newest earlier history point that has saved an old value of the name. The name last changed
 * after that point, so the result is the point's index plus 1. */
static uint64_t find_name_change(struct comparison *c, uint64_t dir, struct fs_str name,
                                 uint64_t index)
{
	const enum record_kind kind = store_image_kind(RECORD_DENTRY);
	const uint64_t first = store_dir_cookie(c->s, name);
	const struct record_key prefix = record_prefix_of(kind, dir),
	                        from = record_past_key(kind, dir, first, 0);
	struct store_walk w;

	store_walk_open(c->s, &w, &prefix, &from);
	while (store_walk_next(c->s, &w) == 1 && w.key.second < first + STORE_DENTRY_ORDINALS)
		if (w.key.third < c->from.point)
			index = MAX(index, w.key.third + 1);
	store_walk_close(&w);
	return index;
}

/* Search backwards from the older tree, c->from, for the last change of `path`. Returns a log index such that, from
 * there up to c->from, the path always led to the same directory, to the same version of a file, or to nothing. If it
 * led to a directory, *found is set to that directory. */
static uint64_t find_path_change(struct comparison *c, struct fs_str path, uint64_t *found)
{
	struct past_inode *at = &c->before;
	struct fs_str rest = path, name;
	struct record_dentry d;
	uint64_t index = 1, cookie;
	int rc = store_past_inode(&c->from, FS_ROOT_INO, at);

	while (rc == 0 && key_table_path_next(path, &rest, &name)) {
		const uint64_t dir = at->n.attr.ino;

		rc = store_past_lookup(&c->from, at, name, at, &cookie);
		if (rc == 0 && store_past_dentry(&c->from, dir, cookie, &d) == 0)
			index = MAX(index, d.since);
		if (rc == -ENOENT)
			index = find_name_change(c, dir, name, index);
	}
	if (rc == 0 && S_ISDIR(at->n.attr.mode))
		*found = at->n.attr.ino;
	else if (rc == 0)
		index = MAX(index, at->n.attr.version);
	else if (rc != -ENOENT && rc != -ENOTDIR)
		return c->from.point;
	return MIN(index, c->from.point);
}

/* Search backwards from the older tree, c->from, for the last change at or below the requested path. Returns a log
 * index such that nothing changed there between that index and c->from, so the caller can skip the history points in
 * between. The search stops at the point `oldest`. */
static uint64_t find_earlier_change(struct comparison *c, uint64_t oldest)
{
	uint64_t dir = 0, table = 0;
	const uint64_t of_path = find_path_change(c, c->filter, &dir),
	               of_table = c->table != 0
	                                  ? find_path_change(c, FS_STR(KEY_TABLE_NAME), &table)
	                                  : 0,
	               index = MAX(MAX(of_path, of_table), oldest);
	const struct tag_search dirs = store_tags_of_dirs(dir, table);
	const struct record_point *p =
	        (dir | table) != 0 ? store_tags_find(c->s, &dirs, index, c->from.point) : NULL;

	return p != NULL ? p->stamp.index + 1 : index;
}

/* Find the next pair of neighbouring history points to compare, going backwards in time. Returns the older point of the
 * pair, or NULL if no pair is left at or after the point `oldest`. */
static const struct record_point *find_next_pair(const struct comparison *c, uint64_t oldest,
                                                 uint64_t to)
{
	const struct tag_search source = store_tags_of_source(c->source);
	const struct record_point *p, *newer;

	if (c->next.point != 0 && c->next.first != AFTER_POINT)
		return store_point_at(c->s, c->next.point);
	newer = store_point_after(c->s, (c->next.point != 0 ? c->next.point : to) - 1);
	p = store_tags_find(c->s, &source, oldest, newer != NULL ? newer->stamp.index : PAST_NOW);
	return p != NULL ? store_point_at(c->s, p->stamp.index) : NULL;
}

static int compare_each(struct comparison *c, uint64_t from, uint64_t to)
{
	const struct record_point *first = store_point_at(c->s, from);
	const uint64_t oldest = first != NULL ? first->stamp.index : 0;

	for (;;) {
		const struct record_point *older = find_next_pair(c, oldest, to), *newer;

		if (older == NULL || older->stamp.index < oldest)
			return 1;
		newer = store_point_after(c->s, older->stamp.index);
		if (c->next.first == AFTER_POINT)
			c->next = (struct past_cursor){0};
		if (open_trees(c, older->stamp.index,
		               newer != NULL ? newer->stamp.index : PAST_NOW) != 0 ||
		    !compare_trees(c))
			return 0;
		c->next = (struct past_cursor){find_earlier_change(c, oldest), AFTER_POINT, 0};
		if (store_past_page_is_full(c->s, c->work_end))
			return 0;
	}
}

static int check_changes(const struct fs_op *op)
{
	if (op->past.to == 0 || op->past.cursor.point > AFTER_POINT ||
	    op->past.cursor.first > AFTER_POINT)
		return -EINVAL;
	return etcd_path_of(op->past.path).len > 0 ? fs_path_check(op->past.path) : 0;
}

int store_past_changes(struct store *s, const struct fs_op *op)
{
	struct comparison c = {s,
	                       etcd_path_of(op->past.path),
	                       store_past_work(s) + s->limits.read_budget,
	                       op->past.cursor,
	                       .is_log = (op->flags & FS_F_EACH) != 0,
	                       .lists_covered = (op->flags & FS_F_NAMES) != 0,
	                       .source = past_source_get(op)};
	int rc = check_changes(op);

	if (rc != 0)
		return rc;
	c.lists_gaps = c.is_log && !c.lists_covered && op->past.points_len == PAST_GAPS_BYTES;
	(void)buf_reserve(&s->out, PAST_CURSOR_BYTES);
	s->out.len = PAST_CURSOR_BYTES;
	if (c.is_log)
		rc = compare_each(&c, op->past.from, op->past.to);
	else if ((rc = open_trees(&c, op->past.from, op->past.to)) == 0)
		rc = compare_trees(&c);
	past_cursor_put(s->out.data, &c.next);
	/* A change was left out because the caller may not read its inode. The result would wrongly say that the path
	 * is unchanged, so refuse the request. */
	if (c.hides_change && !c.is_log)
		rc = -EACCES;
	store_past_close(&c.from);
	store_past_close(&c.to);
	buf_free(&c.xattrs);
	return s->fail.code != 0 ? STORE_FAILED : rc;
}
