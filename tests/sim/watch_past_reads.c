/* Reads old trees, and the changes between them, from a node's history. Compares them with the copies of the tree that
 * the simulator has made after each log entry. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/model/acl.h"
#include "../../src/base/mem.h"
#include "../../src/model/etcd.h"
#include "../../src/model/key_table.h"
#include "../../src/store/names/dentry.h"
#include "../../src/store/past/images.h"
#include "certs.h"
#include "old_state.h"
#include "watch_past.h"
#include "watch_times.h"
#include "witness.h"

/* The chance, in permille, of a check after a pass of a node's event loop. */
#define TURN_PERMILLE 4u
#define CHECKS_AT_END 12u

struct check {
	struct past_watch *w;
	struct store *store;
	unsigned node; /* the node's number, for error messages; 0: the reference store */
};

static struct fs_result read_store(const struct check *c, struct fs_op op)
{
	return tree_read(c->w->sim, c->store, &op);
}

/* ---- checking the tree at one point of the history ---- */

/* Whether the first change of `f` after `point` made the file shorter, and the history kept its contents until then. */
static bool was_truncated_while_kept(const struct past_watch *w, uint64_t point,
                                     const struct copied_file *f)
{
	for (raft_index i = point; i < w->n_entries; i++) {
		const struct copied_file *later = tree_find_inode(&w->entries[i].tree, f->attr.ino);

		if (later == NULL || later->mode != PAST_ON)
			return false;
		if (later->attr.version != f->attr.version)
			return later->attr.size < f->attr.size && w->rules_at <= point;
	}
	return false;
}

static bool is_whole_snapshot(const struct check *c, uint64_t point)
{
	const struct watched_entry *e = &c->w->entries[point];
	const raft_index applied = store_applied(c->store).index;

	return e->whole_from != 0 && e->whole_from <= applied &&
	       (e->whole_until == 0 || applied < e->whole_until);
}

/* Whether the history is allowed to answer with `err` for the contents or extended attributes (`part`) of `f` at
 * `point`. */
static bool may_lack(const struct check *c, uint64_t point, const struct copied_file *f,
                     enum copied_part part, int err)
{
	const struct past_watch *w = c->w;
	const struct watched_inode *n = &w->inodes[f->attr.ino];
	const struct copied_file *now =
	        tree_find_inode(&w->entries[store_applied(c->store).index].tree, f->attr.ino);
	const bool has_changed = now == NULL || now->attr.version != f->attr.version;
	const bool is_whole = is_whole_snapshot(c, point);
	const bool is_shorter = now != NULL && now->attr.size < f->attr.size;
	const bool knows_mode =
	        is_shorter && part == COPIED_CONTENT && was_truncated_while_kept(w, point, f);

	if (err == RFS_EDESTROYED)
		return n->destroyed_at != 0;
	if (err != RFS_ENOTKEPT)
		return false;
	return (n->metadata_at >= point &&
	        (f->mode == PAST_METADATA || (!knows_mode && EXCUSED(HISTORY_MODE_UNKNOWN)))) ||
	       (has_changed && !is_whole && part == COPIED_CONTENT &&
	        f->attr.size > PAST_CONTENT_BYTES_MAX) ||
	       (!is_whole && watch_loads_may_lack(w, c->store, point, f->attr.ino) &&
	        EXCUSED(HISTORY_OVER_ITS_LIMIT)) ||
	       (has_changed && (!is_whole || w->rules_at >= point) &&
	        watch_past_may_have_omitted(w, point)) ||
	       (now == NULL && w->metadata_at >= point && EXCUSED(HISTORY_MODE_UNKNOWN)) ||
	       (is_shorter && w->metadata_at >= point && EXCUSED(METADATA_MODE_OVERTAKES_CLEANUP));
}

/* If the history lacks the extended attributes of a file, it must assume the strictest access control list. */
static bool has_lost_acl(const struct check *c, uint64_t point, const struct fs_attr *a)
{
	const struct fs_op get = {FS_OP_GETXATTR, .at = point, .ino = a->ino,
	                          .xattr.name = FS_STR(ACL_XATTR_ACCESS)};
	const int err = read_store(c, get).err;

	return err != 0 && err != -ENODATA && (fs_attr_plain_mode(a) & (S_IRWXG | S_IRWXO)) == 0;
}

/* Whether the history has returned the right attributes in `found` for `point`. Background cleanup can change
 * attributes after the point, when it frees truncated chunks and removed trees. So the attributes after any later log
 * entry are accepted too, up to the next change by a client. */
static bool has_attr_of_point(const struct check *c, uint64_t point,
                              const struct copied_file *found)
{
	const struct past_watch *w = c->w;
	raft_index index = point;

	do {
		const struct copied_file *f =
		        tree_find_inode(&w->entries[index].tree, found->attr.ino);
		struct fs_attr attr = found->attr;

		if (f == NULL)
			return false;
		if (attr.blocks < f->attr.blocks && EXCUSED(TRUNCATION_FREES_BLOCKS_LATER))
			attr.blocks = f->attr.blocks;
		if (attr.acl_limits != f->attr.acl_limits && has_lost_acl(c, point, &attr))
			attr.acl_limits = f->attr.acl_limits;
		if (memcmp(&attr, &f->attr, sizeof(attr)) == 0)
			return true;
	} while (++index < w->n_entries && !w->entries[index].is_in_history &&
	         EXCUSED(POINT_SPANS_ENTRIES));
	return false;
}

static void check_file(const struct check *c, uint64_t point, const struct copied_file *expected,
                       const struct copied_file *found)
{
	struct sim *s = c->w->sim;
	const struct fs_op resolve = {FS_OP_RESOLVE, .at = point, .path = fs_str_of(found->path)};

	if (found->attr.ino != expected->attr.ino ||
	    (!has_attr_of_point(c, point, found) &&
	     !(expected->mode == PAST_OFF && S_ISDIR(found->attr.mode) &&
	       EXCUSED(DIRECTORY_WITHOUT_HISTORY))))
		sim_fail(s, "node %u: '/%s' has wrong attributes at point %llu", c->node,
		         found->path, ull(point));
	if (found->dir != 0 && read_store(c, resolve).attr.ino != found->attr.ino)
		sim_fail(s, "node %u: '/%s' is listed, but not found at point %llu", c->node,
		         found->path, ull(point));
	if (found->list_err != (expected->mode == PAST_OFF ? RFS_ENOTKEPT : 0))
		sim_fail(s, "node %u: listing '/%s' at point %llu gives %d", c->node, found->path,
		         ull(point), found->list_err);
	for (enum copied_part part = 0; part < COPIED_PARTS; part++) {
		const int err = found->parts[part].err;

		s->totals.not_kept += err != 0;
		s->totals.large_read += err == 0 && part == COPIED_CONTENT &&
		                        found->attr.size > PAST_LARGE_BYTES_MAX &&
		                        is_whole_snapshot(c, point);
		if (err != 0 && expected->mode != PAST_OFF &&
		    !may_lack(c, point, expected, part, err))
			sim_fail(s, "node %u: reading '/%s' at point %llu gives %d", c->node,
			         found->path, ull(point), err);
		if (err == 0 && found->parts[part].hash != expected->parts[part].hash)
			sim_fail(s, "node %u: '/%s' has wrong %s at point %llu", c->node,
			         found->path,
			         part == COPIED_CONTENT ? "contents" : "extended attributes",
			         ull(point));
	}
}

/* Check that files which were created after `point` cannot be found at that point of the history, by path or by inode
 * number. */
static void check_absent(const struct check *c, uint64_t point)
{
	struct past_watch *w = c->w;
	const struct tree_copy *then = &w->entries[point].tree,
	                       *later = &w->entries[rng_between(&w->rng, point, w->n_entries - 1)]
	                                         .tree;
	uint64_t last_ino = w->entries[point].last_ino;

	/* Creating an inode without a name does not count as a change for the history. A read at `point` may therefore
	 * find such an inode, if it was created before the next change that counts. */
	for (raft_index i = point + 1; i < w->n_entries && !w->entries[i].is_in_history; i++)
		if (w->entries[i].last_ino > last_ino && EXCUSED(POINT_SPANS_ENTRIES))
			last_ino = w->entries[i].last_ino;
	for (const struct copied_file *f = later->files; f < later->files + later->n; f++) {
		const struct fs_op resolve = {FS_OP_RESOLVE, .at = point,
		                              .path = fs_str_of(f->path)},
		                   getattr = {FS_OP_GETATTR, .ino = f->attr.ino, .at = point};

		if ((tree_find_path(then, resolve.path) == NULL &&
		     read_store(c, resolve).err == 0) ||
		    (f->attr.ino > last_ino && read_store(c, getattr).err == 0))
			sim_fail(w->sim, "node %u: the later file '/%s' exists at point %llu",
			         c->node, f->path, ull(point));
	}
}

static void check_point(const struct check *c, uint64_t point)
{
	const struct tree_copy *expected = &c->w->entries[point].tree,
	                       found = tree_copy(&c->w->copier, c->store, point, NULL);
	size_t n = 0;

	for (const struct copied_file *f = expected->files; f < expected->files + expected->n;
	     f++) {
		if (f->is_below_off)
			continue;
		if (n == found.n || found.files[n].path != f->path)
			sim_fail(c->w->sim, "node %u: point %llu lists '/%s' instead of '/%s'",
			         c->node, ull(point),
			         n < found.n ? found.files[n].path : "(nothing)", f->path);
		check_file(c, point, f, &found.files[n++]);
	}
	if (n < found.n)
		sim_fail(c->w->sim, "node %u: point %llu lists the further name '/%s'", c->node,
		         ull(point), found.files[n].path);
	free(found.files);
	check_absent(c, point);
	c->w->sim->totals.points_read++;
}

/* ---- checking the list of changes between two points of the history ---- */

struct difference {
	const struct check *c;
	uint64_t from, to; /* the log indexes of the two trees that are compared */
	struct fs_str filter;
	bool are_neighbours, is_log;
	const struct tree_copy *trees[2];
	bool *is_listed[2];
};

static const struct copied_file *mark_listed(struct difference *d, int side, struct fs_str path,
                                             uint64_t ino)
{
	const struct copied_file *f = tree_find_path(d->trees[side], path);
	const bool is_present = side == 1 && d->to == store_applied(d->c->store).index;

	if ((f != NULL ? f->attr.ino : 0) != ino || (f != NULL && f->is_below_off && !is_present))
		sim_fail(d->c->w->sim,
		         "node %u: a change from %llu to %llu has a wrong inode for '/%.*s'",
		         d->c->node, ull(d->from), ull(d->to), (int)path.len, path.p);
	if (f != NULL)
		d->is_listed[side][f - d->trees[side]->files] = true;
	return f;
}

/* Returns the index of the log entry that has removed the name `f`. Returns 0 if that is ambiguous: the name was
 * created again, or its directory was removed or had its history off. */
static raft_index find_only_removal(const struct difference *d, const struct copied_file *f)
{
	raft_index removal = 0;

	for (raft_index i = d->from + 1; i <= d->to; i++) {
		const struct tree_copy *t = &d->c->w->entries[i].tree;
		const struct copied_file *dir = tree_find_inode(t, f->dir),
		                         *g = tree_find_name(t, f);
		/* Another cookie shows that one entry has removed the name and created it again. */
		const bool is_back = g != NULL && (removal != 0 || g->cookie != f->cookie);

		if ((dir == NULL || dir->mode == PAST_OFF || is_back) &&
		    EXCUSED(REMOVAL_IS_AMBIGUOUS))
			return 0;
		if (g == NULL && removal == 0)
			removal = i;
	}
	return removal;
}

/* `raftctl diff` lists every directory whose history is off, because it cannot know whether the files in there differ.
 * Returns whether `change` is such an item, in a comparison of two trees with no recorded change between them. The item
 * then carries the log index of the older tree. */
static bool is_only_unkept(const struct difference *d, const struct copied_file *old,
                           const struct past_change *change)
{
	if (d->is_log || old == NULL || old->mode != PAST_OFF || !S_ISDIR(old->attr.mode) ||
	    change->before.ino != change->after.ino || change->stamp.index != d->from)
		return false;
	for (raft_index i = d->from + 1; i <= d->to; i++)
		if (d->c->w->entries[i].is_in_history)
			return false;
	return true;
}

static void check_listed(struct difference *d, const struct past_change *change)
{
	const struct copied_file *old = mark_listed(d, 0, change->old_path, change->before.ino);
	const uint64_t index = change->stamp.index;
	raft_index removal = 0;

	if (mark_listed(d, 1, change->path, change->after.ino) == NULL && old != NULL &&
	    ((d->are_neighbours && d->filter.len == 0) || !EXCUSED(REMOVAL_IS_AMBIGUOUS)))
		removal = find_only_removal(d, old);
	if (change->before.ino == change->after.ino &&
	    change->before.version == change->after.version && old->mode != PAST_OFF &&
	    tree_find_inode(d->trees[1], old->attr.ino)->mode != PAST_OFF)
		sim_fail(d->c->w->sim,
		         "node %u: '/%.*s' is listed from %llu to %llu without a change",
		         d->c->node, (int)change->path.len, change->path.p, ull(d->from),
		         ull(d->to));
	if (is_only_unkept(d, old, change))
		return;
	if (index <= d->from || index > d->to || (removal != 0 && index != removal))
		sim_fail(d->c->w->sim,
		         "node %u: the change of '/%.*s' from %llu to %llu names entry %llu",
		         d->c->node, (int)change->path.len, change->path.p, ull(d->from),
		         ull(d->to), ull(index));
}

static void list_changes(struct difference *d, uint64_t to)
{
	struct fs_op op = {FS_OP_PAST_CHANGES,
	                   .past = {.path = d->filter, .from = d->from, .to = to}};
	struct fs_result res;

	if (d->are_neighbours && rng_permille(&d->c->w->rng, 500))
		op.flags = FS_F_EACH;
	d->is_log = op.flags != 0;
	do {
		struct past_change change;
		struct reader r;

		res = read_store(d->c, op);
		if (res.err != 0)
			sim_fail(d->c->w->sim, "node %u: the changes from %llu to %llu give %d",
			         d->c->node, ull(d->from), ull(d->to), res.err);
		r = reader_of(res.data, res.data_len);
		op.past.cursor = past_cursor_get(&r);
		while (past_change_next(&r, &change))
			check_listed(d, &change);
	} while (res.value == 0);
}

/* Whether the history cannot resolve the path d->filter in one of the two trees, because it has kept no names there.
 * `raftctl diff` resolves its key in both trees first, and then fails with RFS_ENOTKEPT. */
static bool is_filter_unkept(const struct difference *d)
{
	const struct copied_file *older = tree_find_path(d->trees[0], d->filter),
	                         *newer = tree_find_path(d->trees[1], d->filter);
	const bool is_newer_present = d->to == store_applied(d->c->store).index;

	return (older != NULL && older->is_below_off) ||
	       (newer != NULL && newer->is_below_off && !is_newer_present);
}

/* Whether the file `f` must appear in the list of changes between the two trees of `d`. The list may be limited to the
 * directory d->filter. If that path names different files in the two trees, one item stands for all below it. */
static bool must_be_listed(const struct difference *d, int side, const struct copied_file *f)
{
	const struct copied_file *dir = tree_find_inode(d->trees[side], f->dir),
	                         *other_dir = tree_find_inode(d->trees[!side], f->dir),
	                         *other = tree_find_name(d->trees[!side], f),
	                         *top = tree_find_path(d->trees[side], d->filter),
	                         *other_top = tree_find_path(d->trees[!side], d->filter);

	/* The hidden directory for etcd's keys is never listed itself; only its files are. */
	if (strcmp(f->path, KEY_TABLE_NAME) == 0)
		return false;
	if (other_dir == NULL || other_dir->mode == PAST_OFF || f->mode == PAST_OFF ||
	    (other != NULL && copied_is_same(f, other)) || is_filter_unkept(d))
		return false;
	return top != NULL && other_top != NULL && top->attr.ino == other_top->attr.ino &&
	       (dir == top || access_path_is_below(fs_str_of(dir->path), d->filter));
}

/* Check the list of changes between two points of the history. `to` may be PAST_NOW, for the present. */
static void check_changes(const struct check *c, uint64_t from, uint64_t to, bool are_neighbours)
{
	struct past_watch *w = c->w;
	struct difference d = {c, from, to != PAST_NOW ? to : store_applied(c->store).index,
	                       FS_STR(""), .are_neighbours = are_neighbours};

	for (int side = 0; side < 2; side++) {
		d.trees[side] = &w->entries[side == 0 ? d.from : d.to].tree;
		d.is_listed[side] = mem_calloc(d.trees[side]->n, sizeof(bool));
	}
	if (rng_permille(&w->rng, 250))
		d.filter = fs_str_of(d.trees[0]->files[rng_below(&w->rng, d.trees[0]->n)].path);
	list_changes(&d, to);
	for (int side = 0; side < 2; side++) {
		for (size_t i = 0; i < d.trees[side]->n; i++)
			if (!d.is_listed[side][i] &&
			    must_be_listed(&d, side, &d.trees[side]->files[i]))
				sim_fail(w->sim,
				         "node %u: the changes from %llu to %llu omit '/%s'",
				         c->node, ull(d.from), ull(d.to),
				         d.trees[side]->files[i].path);
		free(d.is_listed[side]);
	}
}

/* ---- checking the history of one node ---- */

static uint64_t point_or_now(const struct check *c, size_t i)
{
	struct store_point p;

	while (store_get_point(c->store, i++, &p))
		if (!p.is_dropped)
			return p.index;
	return PAST_NOW;
}

static void check_gone(const struct check *c, uint64_t index)
{
	const struct fs_op op = {FS_OP_GETATTR, .ino = FS_ROOT_INO, .at = index};

	if (read_store(c, op).err != -ESTALE)
		sim_fail(c->w->sim, "node %u: the dropped point %llu can be read", c->node,
		         ull(index));
}

static void check_node(struct sim_node *v, unsigned times)
{
	struct past_watch *w = v->sim->past;
	const struct check c = {w, v->store, v->at + 1};
	const raft_index index = store_applied(v->store).index;
	struct store_point p, next;
	size_t n = 0;

	if (watch_points_hash(v->store) != w->entries[index].points_hash)
		sim_fail(v->sim, "node %u: its points after entry %llu differ from those of others",
		         c.node, ull(index));
	while (store_get_point(v->store, n, &p))
		n++;
	for (; n > 0 && times > 0; times--) {
		const size_t i = rng_below(&w->rng, n);

		(void)store_get_point(v->store, i, &p);
		if (p.is_dropped) {
			check_gone(&c, p.index);
			continue;
		}
		check_point(&c, p.index);
		watch_times_check(w, v->store, p.index);
		check_changes(&c, p.index, point_or_now(&c, rng_between(&w->rng, i, n)), false);
		if (store_get_point(v->store, i + 1, &next))
			check_changes(&c, p.index, point_or_now(&c, i + 1), !next.is_dropped);
	}
}

void watch_past_turn(struct sim_node *v)
{
	struct past_watch *w = v->sim->past;

	if (w != NULL && (v->seen.is_store_new || rng_permille(&w->rng, TURN_PERMILLE)))
		check_node(v, v->seen.is_store_new ? 2 : 1);
	v->seen.is_store_new = false;
}

void watch_past_end(struct sim *s)
{
	for (unsigned i = 0; s->past != NULL && i < s->plan.nodes; i++)
		if (!node_is_witness(&s->nodes[i]) && !certs_is_outside(&s->nodes[i]) &&
		    !old_state_is_missing(&s->nodes[i]))
			check_node(&s->nodes[i], 1 + CHECKS_AT_END / (unsigned)s->plan.nodes);
}

/* ---- checking that the history saves nothing that it should not ---- */

static void check_no_content(const struct check *c, uint64_t point, const struct copied_file *f)
{
	const struct copied_file *then = tree_find_inode(&c->w->entries[point].tree, f->attr.ino);
	const struct fs_op op = {FS_OP_READ, .ino = f->attr.ino, .at = point, .range.size = 1};

	if (then != NULL && then->mode == PAST_METADATA && read_store(c, op).data_len > 0 &&
	    !((c->w->modes_at > point || then->attr.size > STORE_INLINE_BYTES) &&
	      EXCUSED(HISTORY_MAY_KEEP_MORE)))
		sim_fail(c->w->sim, "point %llu has the contents of '/%s' in the mode metadata",
		         ull(point), f->path);
}

/* Check that the history wastes no space on `f`. It must save no old record (an *image*) for a name that has come and
 * gone since `point`, or for a file whose history is off. Ordinary reads would not reveal such waste. `point` must be
 * the newest point, so that all its images stem from changes after it. A record that still exists, as a placeholder or
 * with another name of the same hash, needs its image. */
static void check_no_image(const struct check *c, uint64_t point, const struct copied_file *f,
                           const struct copied_file *now)
{
	const struct past_subject name = {RECORD_DENTRY, f->dir, f->cookie},
	                          inode = {RECORD_INODE, f->attr.ino, 0};
	const struct copied_file *then = tree_find_inode(&c->w->entries[point].tree, f->attr.ino);
	struct record_image image;

	if (now == NULL && f->mode != PAST_OFF &&
	    tree_find_inode(watch_past_present(c->w->sim), f->dir) != NULL &&
	    store_image_get(c->store, name, point, &image) == 1 && image.state == IMAGE_ABSENT &&
	    store_dir_get(c->store, f->dir, f->cookie, &(struct record_dentry){0}) == 0)
		sim_fail(c->w->sim, "the name '/%s' has come and gone, but has an image", f->path);
	if (f->is_below_off && then != NULL && then->is_below_off &&
	    store_image_get(c->store, inode, point, &image) == 1 && S_ISREG(f->attr.mode) &&
	    !(c->w->modes_at > point && EXCUSED(HISTORY_MAY_KEEP_MORE)))
		sim_fail(c->w->sim, "the history of '/%s' is off, but it has an image", f->path);
}

void watch_past_saved(struct past_watch *w, uint64_t point)
{
	const struct check c = {w, w->sim->newest, 0};
	const struct tree_copy *before = &w->entries[w->n_entries - 2].tree;

	for (const struct copied_file *f = before->files; f < before->files + before->n; f++) {
		const struct copied_file *now = tree_find_name(watch_past_present(w->sim), f);

		if (now != NULL && now->attr.ino == f->attr.ino && !copied_is_same(f, now))
			check_no_content(&c, point, f);
		if (now == NULL || f->is_below_off)
			check_no_image(&c, point, f, now);
	}
}
