/* Finds inodes, names and contents as they were at a point in the history.
 *
 * Not every record of that time is part of the tree: there are removed files and directories that were not freed yet,
 * and the records of directories whose history was off. No path leads to them. So these functions answer "not found"
 * for inconsistencies that the code for the present tree would report as damage. */
#include "past_tree.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include "../../base/mem.h"
#include "../../model/exact.h"
#include "../../model/key_table.h"
#include "../inodes/acl.h"
#include "../inodes/file.h"
#include "../inodes/zones.h"
#include "../records/notes.h"
#include "large_files.h"

/* After stepping over this many old values of one record, a walk seeks to the next record instead. */
#define SKIPPED_MAX 8u

/* Make `t` show the tree at the history point `p`, or the present tree if `p` is NULL. */
static void move_to_point(struct past_tree *t, const struct record_point *p)
{
	t->dir = 0;
	t->point = p != NULL ? p->stamp.index : PAST_NOW;
	t->next_ino = p != NULL ? p->next_ino : t->s->m.next_ino;
	t->last_zone = p != NULL ? p->last_zone : store_access_table(t->s)->last_zone;
}

int store_past_open(struct store *s, uint64_t point, struct past_tree *t)
{
	const bool is_read = s->pos.index <= s->m.applied.index;
	const uint64_t index = is_read ? exact_index_of(point) : point;
	const struct record_point *p = store_point_at(s, index);

	t->s = s;
	t->image = (struct buf){0};
	t->between = 0;
	move_to_point(t, NULL);
	if (point == PAST_NOW || (point != 0 && point == s->past.pending.index && is_read))
		return 0;
	if (p == NULL || (index == point ? p->stamp.index != point : index > s->m.applied.index))
		return -ESTALE;
	move_to_point(t, p);
	t->between = p->stamp.index != index ? index : 0;
	return 0;
}

void store_past_open_same(const struct past_tree *t, struct past_tree *out)
{
	out->s = t->s;
	out->image = (struct buf){0};
	out->between = t->between;
	move_to_point(out, t->point != PAST_NOW ? store_point_at(t->s, t->point) : NULL);
}

static bool shows_present(const struct past_tree *t)
{
	return t->point == PAST_NOW && t->between == 0;
}

void store_past_close(struct past_tree *t)
{
	buf_free(&t->image);
}

uint64_t store_past_work(const struct store *s)
{
	return s->e->gets + 8 * s->e->misses + 16 * s->e->seeks + s->e->passed;
}

bool store_past_page_is_full(const struct store *s, uint64_t work_end)
{
	return store_past_work(s) >= work_end || s->out.len >= PAST_PAGE_BYTES_MAX ||
	       s->fail.code != 0;
}

bool store_past_visit_list(struct store *s, struct past_cursor *next, uint64_t work_end,
                           void (*visit)(void *ctx, struct past_subject of), void *ctx)
{
	struct past_subject of;
	struct store_walk w;
	int rc;

	store_journal_open(s, &w, *next);
	for (bool is_first = true; (rc = store_walk_next(s, &w)) == 1; is_first = false) {
		next->first = w.key.second;
		next->second = w.key.third;
		if (!is_first && store_past_page_is_full(s, work_end))
			break;
		if (store_journal_subject(&w.key, &of))
			visit(ctx, of);
	}
	store_walk_close(&w);
	return rc == 0;
}

/* ---- records ---- */

/* If the current log entry has changed the record `of`, return its note of that change, otherwise NULL. The history
 * does not have the old value of such a record yet, because an entry saves old values only at its end. */
static const struct store_note *find_unsaved(const struct store *s, struct past_subject of)
{
	for (size_t i = 0; s->pos.index > s->m.applied.index && i < s->notes->n; i++) {
		const struct store_note *note = &s->notes->at[i];

		if (note->kind == of.kind && note->first == of.first && note->second == of.second)
			return note;
	}
	return NULL;
}

static int read_present(struct store *s, struct past_subject of, struct record_image *image)
{
	const struct record_key k = record_key(of.kind, of.first, of.second);
	const struct store_note *unsaved = find_unsaved(s, of);
	int rc;

	*image = (struct record_image){0};
	rc = unsaved != NULL ? engine_get_before(s->e, unsaved->change, &image->value, &s->fail)
	                     : store_state_peek(s, &k, &image->value);
	if (rc == 0)
		*image = (struct record_image){.state = IMAGE_ABSENT};
	return rc < 0 ? STORE_FAILED : 0;
}

int store_past_record(struct past_tree *t, struct past_subject of, struct record_image *image)
{
	uint64_t found;
	int rc = 0;

	if (of.first >= t->next_ino) {
		*image = (struct record_image){.state = IMAGE_ABSENT};
		return 0;
	}
	if (t->point != PAST_NOW)
		rc = store_image_seek(t->s, of, t->point, image, &found, &t->image);
	return rc == 0 ? read_present(t->s, of, image) : rc < 0 ? rc : 0;
}

static int fail_record(struct past_tree *t, struct past_subject of, const char *bad)
{
	const struct record_key k = record_key(store_image_kind(of.kind), of.first, of.second);

	return store_fail_record(t->s, record_key_bytes(&k), bad);
}

/* Extended attributes that the history has not kept may have included any access control list. */
static int find_acl_limits(struct past_tree *t, struct store_inode *n)
{
	const struct past_subject of = {RECORD_XATTRS, n->attr.ino, 0};
	struct record_image image;

	if (n->xattrs == 0)
		return 0;
	if (store_past_record(t, of, &image) != 0)
		return STORE_FAILED;
	n->attr.acl_limits = image.state == IMAGE_KEPT ? store_acl_limits_of(image.value)
	                                               : FS_ACL_EXISTS | S_IRWXG | S_IRWXO;
	return 0;
}

int store_past_inode(struct past_tree *t, uint64_t ino, struct past_inode *out)
{
	const struct past_subject of = {RECORD_INODE, ino, 0};
	struct record_image image;
	const char *bad;
	size_t head;

	if (store_past_record(t, of, &image) != 0)
		return STORE_FAILED;
	if (image.state == IMAGE_ABSENT)
		return -ENOENT;
	out->state = image.state;
	out->changed_at = image.first_change;
	out->is_busy = out->lacks_mode = false;
	bad = image.state == IMAGE_KEPT ? record_get_inode(image.value, ino, &out->n)
	                                : record_get_inode_head(image.value, ino, &out->n, &head);
	return bad != NULL ? fail_record(t, of, bad) : find_acl_limits(t, &out->n);
}

/* Whether the record `of` is the same at the requested log index (t->between) as at the history point before that
 * index. Returns false if the record did not exist at that point. Switches `t` to that point. */
static bool is_changed_later(struct past_tree *t, struct past_subject of)
{
	struct record_image image;

	move_to_point(t, store_point_at(t->s, t->between));
	return store_past_record(t, of, &image) == 0 && image.state != IMAGE_ABSENT &&
	       (image.first_change == 0 || image.first_change > t->between);
}

/* Whether the inode is already removed in the tree `t`. For a directory, also check that a path leads to it, because
 * removing a tree does not update the inodes of its subdirectories. */
static bool is_removed(struct past_tree *t, const struct fs_attr *attr)
{
	return attr->nlink == 0 ||
	       (S_ISDIR(attr->mode) && store_past_dir_path(t, attr->ino) == -ENOENT);
}

/* The directory changed both before and after the requested log index, so some of its attributes at that index are not
 * known. Replace them with placeholders. `dir` is from the newer history point, and `old` from the older one. The
 * kernel needs a mode to pass through the directory. So an unknown mode grants only the search permission, and only to
 * those who had it at both points. */
static void mask_busy_dir(const struct past_tree *t, const struct fs_attr *old,
                          struct past_inode *dir)
{
	const uint32_t search = S_IXUSR | S_IXGRP | S_IXOTH;
	const struct record_point *before = store_point_at(t->s, t->between);
	/* Before FEATURE_HIDDEN_CHANGES, directories did not set rewritten_at. */
	const bool is_recorded = before->jobs != 0;
	struct fs_attr *a = &dir->n.attr;
	uint32_t common = a->mode & old->mode & search;

	dir->is_busy = true;
	/* Treat the mode as unknown if the directory's attributes changed at any time after the older history point.
	 * Comparing rewritten_at with t->between would be unreliable: t->between may come from a search by time, and
	 * that search does not see this change. */
	dir->lacks_mode = !is_recorded || dir->n.rewritten_at > before->stamp.index;
	a->atime_ns = a->mtime_ns = a->ctime_ns = 0;
	a->nlink = MIN(a->nlink, 1);
	if (common != search && (a->uid != old->uid || a->gid != old->gid))
		common &= a->uid == old->uid ? S_IXUSR : 0;
	if (dir->lacks_mode)
		a->mode = S_IFDIR | common;
}

/* A directory may have changed both before and after the requested log index. Then neither of the two history points
 * shows it exactly. Paths must still lead through the directory, so it is returned with is_busy set.
 *
 * Changes save no old values in a directory whose history is turned off. So a read at the older point can return an
 * inode that is newer than the requested index, and the inode's version must be checked. Also, if a directory's history
 * is off at the older point, it counts as off until the next point. */
int store_past_choose_inode(struct past_tree *t, uint64_t ino, struct past_inode *out)
{
	struct fs_attr old = {0};
	const struct fs_attr *now = &out->n.attr;
	bool is_unchanged, was_unkept = false;
	int rc;

	if (t->between == 0)
		return store_past_inode(t, ino, out);
	is_unchanged = is_changed_later(t, (struct past_subject){RECORD_INODE, ino, 0});
	if (store_past_inode(t, ino, out) == 0) {
		old = out->n.attr;
		was_unkept = out->n.is_unkept;
		if (is_unchanged && old.version <= t->between)
			return 0;
	}
	move_to_point(t, store_point_after(t->s, t->between));
	rc = store_past_inode(t, ino, out);
	if (was_unkept)
		out->n.is_unkept = true;
	if (store_status(t->s) != 0)
		return STORE_FAILED;
	if (rc == 0 && now->version <= t->between && !is_removed(t, now))
		return 0;
	if (rc != 0 || !S_ISDIR(old.mode))
		return RFS_ENOTKEPT;
	mask_busy_dir(t, &old, out);
	return 0;
}

/* ---- names ---- */

/* Read a directory entry in the old tree `t`. Returns 1 if the record exists, even as the placeholder of a removed
 * name; otherwise 0 or an error. */
static int read_dentry(struct past_tree *t, uint64_t dir, uint64_t cookie, struct record_dentry *d)
{
	const struct past_subject of = {RECORD_DENTRY, dir, cookie};
	struct record_image image;
	const char *bad;

	*d = (struct record_dentry){0};
	if (store_past_record(t, of, &image) != 0)
		return STORE_FAILED;
	if (image.state == IMAGE_ABSENT)
		return 0;
	bad = record_get_dentry(image.value, d);
	return bad != NULL ? fail_record(t, of, bad) : 1;
}

int store_past_dentry(struct past_tree *t, uint64_t dir, uint64_t cookie, struct record_dentry *d)
{
	return read_dentry(t, dir, cookie, d) < 0 ? STORE_FAILED : 0;
}

bool store_past_lacks_key(const struct past_tree *t, const struct past_inode *file)
{
	uint64_t last_point = 0;

	return !shows_present(t) && file->n.parent == store_paths_table(t->s) &&
	       store_zone_history(t->s, file->n.zone, &last_point) == PAST_OFF &&
	       t->point > last_point;
}

static int load_named(struct past_tree *t, uint64_t ino, struct past_inode *out)
{
	const int rc = store_past_choose_inode(t, ino, out);

	return rc == 0 && store_past_lacks_key(t, out) ? RFS_ENOTKEPT : rc;
}

int store_past_find_dentry(struct past_tree *t, uint64_t dir, struct fs_str name,
                           struct record_dentry *d, uint64_t *cookie)
{
	const uint64_t first = store_dir_cookie(t->s, name);
	int rc = 1;

	for (*cookie = first; rc == 1 && *cookie < first + STORE_DENTRY_ORDINALS; (*cookie)++) {
		rc = read_dentry(t, dir, *cookie, d);
		if (rc == 1 && d->ino != 0 && fs_str_cmp(d->name, name) == 0)
			return 0;
	}
	return rc < 0 ? rc : -ENOENT;
}

/* Look up a name as it was at a log index between two history points. The directory changed both before and after that
 * index, so neither point shows all its names correctly.
 *
 * If the name is missing at both points, it may still have existed in between, so the result is RFS_ENOTKEPT. If the
 * name is taken from the newer point, neither the name nor its inode may be newer than the requested index. Checking
 * only the name's log index (d.since) is not enough, because a name stores no timestamp. */
static int look_up_in_busy_dir(struct past_tree *t, uint64_t dir, struct fs_str name,
                               struct past_inode *out, uint64_t *cookie)
{
	struct record_dentry d;

	move_to_point(t, store_point_at(t->s, t->between));
	if (store_past_find_dentry(t, dir, name, &d, cookie) == 0 &&
	    is_changed_later(t, (struct past_subject){RECORD_DENTRY, dir, *cookie}))
		return load_named(t, d.ino, out);
	move_to_point(t, store_point_after(t->s, t->between));
	if (store_past_find_dentry(t, dir, name, &d, cookie) == 0 &&
	    store_past_inode(t, d.ino, out) == 0 && MAX(d.since, out->n.attr.version) <= t->between)
		return load_named(t, d.ino, out);
	return store_status(t->s) != 0 ? STORE_FAILED : RFS_ENOTKEPT;
}

int store_past_lookup(struct past_tree *t, const struct past_inode *dir, struct fs_str name,
                      struct past_inode *out, uint64_t *cookie)
{
	struct record_dentry d;
	int rc;

	if (!S_ISDIR(dir->n.attr.mode))
		return -ENOTDIR;
	if (dir->n.is_unkept && !shows_present(t))
		return RFS_ENOTKEPT;
	if (dir->is_busy)
		return look_up_in_busy_dir(t, dir->n.attr.ino, name, out, cookie);
	rc = store_past_find_dentry(t, dir->n.attr.ino, name, &d, cookie);
	return rc != 0 ? rc : load_named(t, d.ino, out);
}

int store_past_resolve(struct past_tree *t, struct fs_str path, struct past_inode *out)
{
	struct fs_str rest = path, name;
	uint64_t cookie;
	int rc = etcd_path_of(path).len > 0 ? fs_path_check(path) : 0;

	if (rc == 0)
		rc = store_past_choose_inode(t, FS_ROOT_INO, out);
	while (rc == 0 && key_table_path_next(path, &rest, &name))
		rc = S_ISLNK(out->n.attr.mode) ? -ELOOP
		                               : store_past_lookup(t, out, name, out, &cookie);
	return rc;
}

/* Set t->dir_path. The path is built backwards from the end of the buffer, and then moved to its beginning. */
static int build_dir_path(struct past_tree *t, uint64_t ino)
{
	char *const end = t->dir_path.bytes + sizeof(t->dir_path.bytes), *at = end;
	struct record_dentry d;
	struct past_inode dir;
	int rc;

	for (; ino != FS_ROOT_INO; ino = dir.n.parent) {
		if ((rc = store_past_inode(t, ino, &dir)) != 0 ||
		    (rc = store_past_dentry(t, dir.n.parent, dir.n.cookie, &d)) != 0)
			return rc;
		if (dir.n.is_unkept)
			return RFS_ENOTKEPT;
		if (d.ino == 0 || d.ino != ino || !S_ISDIR(dir.n.attr.mode) ||
		    d.name.len + 1 > (size_t)(at - t->dir_path.bytes))
			return -ENOENT;
		if (at != end)
			*--at = '/';
		at -= d.name.len;
		memcpy(at, d.name.p, d.name.len);
	}
	t->dir_path.text = (struct fs_str){memmove(t->dir_path.bytes, at, (size_t)(end - at)),
	                                   (uint32_t)(end - at)};
	return 0;
}

int store_past_dir_path(struct past_tree *t, uint64_t dir)
{
	if (t->dir != dir || dir == 0) {
		t->dir = dir;
		t->dir_outcome = build_dir_path(t, dir);
	}
	return t->dir_outcome;
}

/* ---- contents ---- */

static int check_kept(enum image_state state)
{
	if (state == IMAGE_DESTROYED)
		return RFS_EDESTROYED;
	return state == IMAGE_NOT_KEPT ? RFS_ENOTKEPT : 0;
}

/* The old version `then` of a file is too large for the history. Find a point that still has its chunks: a snapshot
 * with that version, or t->point if the present file has that version. */
static int find_large_file(struct past_tree *t, const struct store_inode *then, uint64_t *point)
{
	const struct record_point *snapshot = store_whole_snapshot_at(t->s, t->point);
	struct past_inode now;
	struct past_tree present;
	int rc;

	if (t->point != PAST_NOW && snapshot != NULL &&
	    (snapshot->stamp.index == t->point || then->attr.version <= snapshot->stamp.index)) {
		*point = snapshot->stamp.index;
		return 0;
	}
	(void)store_past_open(t->s, PAST_NOW, &present);
	rc = store_past_inode(&present, then->attr.ino, &now);
	store_past_close(&present);
	if (rc == 0 && now.n.attr.nlink > 0 && now.n.attr.version == then->attr.version)
		return 0;
	return rc == STORE_FAILED ? rc : RFS_ENOTKEPT;
}

static int read_chunks(struct store *s, uint64_t point, uint64_t content, uint64_t offset,
                       uint64_t len, struct buf *out)
{
	SCOPED(store_past_close) struct past_tree t;
	struct record_image chunk;

	(void)store_past_open(s, point, &t);
	for (size_t part; len > 0; offset += part, len -= part) {
		const size_t at = offset % STORE_CHUNK_BYTES;
		int rc = store_past_record(
		        &t,
		        (struct past_subject){RECORD_CHUNK, content, offset / STORE_CHUNK_BYTES},
		        &chunk);

		if (rc != 0 || (rc = check_kept(chunk.state)) != 0)
			return rc;
		part = MIN(len, STORE_CHUNK_BYTES - at);
		store_chunk_read(chunk.value, at, part, out);
	}
	return 0;
}

int store_past_read(struct past_tree *t, const struct past_inode *file, uint64_t offset,
                    uint64_t len, struct buf *out)
{
	const struct store_inode *n = &file->n;
	const bool is_inline = record_is_inline(n->attr.mode, n->attr.size);
	uint64_t point = t->point;
	int rc = n->attr.size > 0 && (is_inline || file->state == IMAGE_DESTROYED)
	                 ? check_kept(file->state)
	                 : 0;

	if (rc == 0 && n->attr.size > store_past_content_max(t->s, t->point))
		rc = find_large_file(t, n, &point);
	if (rc != 0 || offset >= n->attr.size)
		return rc;
	len = MIN(len, n->attr.size - offset);
	if (!is_inline)
		return read_chunks(t->s, point, n->content, offset, len, out);
	buf_put(out, n->data + offset, (size_t)len);
	return 0;
}

int store_past_xattrs(struct past_tree *t, const struct past_inode *file,
                      struct engine_bytes *record)
{
	const struct past_subject of = {RECORD_XATTRS, file->n.attr.ino, 0};
	struct record_image image = {0};
	int rc = file->n.xattrs > 0 ? store_past_record(t, of, &image) : 0;

	*record = image.value;
	return rc != 0 ? rc : check_kept(image.state);
}

/* ---- walking over the records of an old tree ---- */

static void open_images(struct past_walk *w, uint64_t second, uint64_t point)
{
	const enum record_kind kind = store_image_kind(w->of.kind);
	const struct record_key prefix = record_prefix_of(kind, w->of.first),
	                        from = record_past_key(kind, w->of.first, second, point);

	store_walk_open(w->t->s, &w->images, &prefix, &from);
}

void store_past_walk_open(struct past_tree *t, struct past_walk *w, struct past_subject from)
{
	*w = (struct past_walk){
	        .t = t, .of = from, .has_present = -1, .has_image = t->point != PAST_NOW ? -1 : 0};
	store_walk_range(t->s, &w->present, from.kind, from.first, from.second);
	open_images(w, from.second, 0);
}

/* Advance w->images to the next saved old value whose second key number (such as a position in a directory) is at least
 * w->of.second. The value found may be too old for this tree. Such a value is not skipped, so that the caller gets a
 * chance to stop a long search. */
static int find_image(struct past_walk *w)
{
	const struct record_key_parts *key = &w->images.key;
	int rc;

	for (unsigned skipped = 0;
	     (rc = store_walk_next(w->t->s, &w->images)) == 1 && key->second < w->of.second;) {
		if (++skipped < SKIPPED_MAX)
			continue;
		store_walk_close(&w->images);
		open_images(w, w->of.second, 0);
	}
	return rc;
}

static int take_image(struct past_walk *w)
{
	struct past_subject of = w->of;
	uint64_t found;

	of.second = w->second;
	if (w->images.key.third < w->t->point)
		return store_image_seek(w->t->s, of, w->t->point, &w->image, &found, &w->copy);
	buf_clear(&w->copy);
	buf_put(&w->copy, w->images.value.p, w->images.value.len);
	return record_get_image((struct engine_bytes){w->copy.data, w->copy.len}, &w->image) == NULL
	               ? 1
	               : fail_record(w->t, of, "invalid old value in the history");
}

int store_past_walk_next(struct past_walk *w)
{
	bool is_present;
	int rc = 0;

	if (w->has_present == -1)
		w->has_present = store_walk_next(w->t->s, &w->present);
	if (w->has_image == -1)
		w->has_image = find_image(w);
	if (w->has_present != 1 && w->has_image != 1)
		return store_status(w->t->s);
	is_present = w->has_present == 1 &&
	             (w->has_image != 1 || w->present.key.second <= w->images.key.second);
	w->second = is_present ? w->present.key.second : w->images.key.second;
	if (w->has_image == 1 && w->images.key.second == w->second) {
		w->has_image = -1;
		rc = take_image(w);
	}
	if (rc == 0 && is_present)
		w->image = (struct record_image){.value = w->present.value};
	else if (rc == 0)
		w->image = (struct record_image){.state = IMAGE_ABSENT};
	w->has_present = is_present ? -1 : w->has_present;
	w->of.second = w->second + 1;
	return store_status(w->t->s) != 0 ? STORE_FAILED : 1;
}

void store_past_walk_close(struct past_walk *w)
{
	store_walk_close(&w->present);
	store_walk_close(&w->images);
	buf_free(&w->copy);
}
