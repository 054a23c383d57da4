/* Pairs each file of the old tree with the present file that the undo will turn into it, its *counterpart*.
 *
 * An inode that is in both trees is its own counterpart, wherever it has moved. Otherwise the file with the same name
 * is the counterpart, because text editors replace a file at each save, and an earlier revert has made copies. The
 * nodes then compare the counterparts, so that no contents cross the network. */
#include <stdlib.h>
#include "../../base/mem.h"
#include "../keys/call.h"
#include "undo.h"
#include "undo_touch.h"

#define QUESTIONS_PAGE 512u

/* ---- asking the nodes to compare old and present files ---- */

struct questions {
	struct question {
		struct undo_name *name;
		uint64_t point, old_ino, ino;
		struct restore_verdict verdict;
		uint64_t index; /* the log index at which the node compared the two files */
	} * at;
	size_t n, cap;
};

static void add_question(struct questions *all, struct question q)
{
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(q));
	all->at[all->n++] = q;
}

/* Ask the nodes to compare the pairs of files from all->at[*i] on, as many as fit into one request. Advances *i past
 * the answered ones. */
static int ask_page(struct undo *u, struct questions *all, size_t *i)
{
	struct fs_op op = {FS_OP_PAST_COMPARE, .past.from = all->at[*i].point};
	struct fs_result result;
	struct buf pairs = {0};
	const size_t first = *i;
	size_t end = first;
	struct reader r;
	int rc;

	for (; end < all->n && end - first < QUESTIONS_PAGE && all->at[end].point == op.past.from;
	     end++) {
		buf_put_u64(&pairs, all->at[end].old_ino);
		buf_put_u64(&pairs, all->at[end].ino);
	}
	op.past.points = pairs.data;
	op.past.points_len = (uint32_t)pairs.len;
	rc = ctl_ask(u->ctl, &op, &result);
	r = reader_of(result.data, result.data_len);
	while (rc == 0 && *i < end && restore_verdict_next(&r, &all->at[*i].verdict))
		all->at[(*i)++].index = result.index;
	buf_free(&pairs);
	return rc == 0 && *i == first ? RFS_EPROTO : rc;
}

/* Let the nodes compare files of the tree `root`. `ask` collects the pairs of files to compare, and `take` is called
 * with the result for each pair. */
static void ask_nodes(struct undo *u, struct undo_name *root,
                      void (*ask)(struct questions *all, struct undo_name *name),
                      void (*take)(struct undo *u, const struct question *q))
{
	struct questions all = {0};
	int rc;

	ask(&all, root);
	progress_begin(&u->progress, "comparing", all.n, false);
	for (size_t i = 0; u->status == CTL_DONE && i < all.n; progress_set(&u->progress, i))
		if ((rc = ask_page(u, &all, &i)) != 0)
			undo_fail(u, all.at[i].name, rc);
	(void)progress_end(&u->progress);
	for (size_t i = 0; u->status == CTL_DONE && i < all.n; i++)
		take(u, &all.at[i]);
	free(all.at);
}

/* ---- finding files that were changed later, and then changed back; they do not prevent an undo ---- */

/* Whether --touch is given, and the present file `now` differs from its old version only by a newer mtime. An earlier
 * `undo --touch` may have set that mtime, so the file counts as unchanged. */
static bool is_only_touched(struct undo *u, const struct question *q, const struct undo_file *now)
{
	return u->touches && q->verdict.likeness == RESTORE_DIFFERS && q->verdict.err == 0 &&
	       undo_is_only_touched(u, q->point, q->old_ino, &now->attr);
}

static void ask_if_changed(struct questions *all, struct undo_name *name)
{
	if (name->then_ino != 0)
		add_question(all, (struct question){name, .point = name->then_point, name->then_ino,
		                                    name->file->attr.ino});
	UNDO_EACH_CHILD (child, name)
		ask_if_changed(all, child);
}

static void take_if_changed(struct undo *u, const struct question *q)
{
	q->name->is_changed =
	        q->verdict.likeness != RESTORE_SAME && !is_only_touched(u, q, q->name->file);
}

/* ---- finding removed hard links whose inode still exists; they are restored as links, not as copies ---- */

static bool has_names_outside(const struct undo_file *f)
{
	return !S_ISDIR(f->attr.mode) && f->attr.nlink > f->n_names;
}

static void ask_if_alive(struct questions *all, struct undo_name *name)
{
	const struct undo_file *f = name->file;

	if (name == f->names && f->counterpart == NULL && has_names_outside(f) && !undo_vanishes(f))
		add_question(all,
		             (struct question){name, .point = f->point, f->attr.ino, f->attr.ino});
	UNDO_EACH_CHILD (child, name)
		ask_if_alive(all, child);
}

static void take_if_alive(struct undo *u, const struct question *q)
{
	(void)u;
	q->name->file->is_alive = q->verdict.likeness == RESTORE_SAME;
	q->name->file->verdict = q->verdict;
	q->name->file->version = q->index;
}

/* ---- pairing old and present files ---- */

static bool may_be_counterparts(const struct undo_file *old, const struct undo_file *now)
{
	return old->counterpart == NULL && now->counterpart == NULL && !old->is_alive &&
	       ((old->attr.mode ^ now->attr.mode) & S_IFMT) == 0 && !undo_vanishes(old) &&
	       !undo_vanishes(now) && !has_names_outside(now);
}

static void match_names(struct undo_name *old, struct undo_name *now)
{
	old->match = now;
	now->match = old;
}

/* Pair old and present files that have the same name in the same directory, at any depth below the old directory `dir`.
 * Files that are already paired by their inode stay so. Also sets `match` in the names of paired directories. */
static void pair_by_name(struct undo_name *dir)
{
	UNDO_EACH_CHILD (old, dir) {
		struct undo_name *now = undo_find_name(dir->match, old->text);

		if (now != NULL && may_be_counterparts(old->file, now->file)) {
			old->file->counterpart = now->file;
			now->file->counterpart = old->file;
		}
		if (undo_is_dir(old) && old->file->counterpart != NULL)
			match_names(old, old->file->counterpart->names);
		pair_by_name(old);
	}
}

static void ask_if_same(struct questions *all, struct undo_name *name)
{
	const struct undo_file *f = name->file, *counterpart = f->counterpart;
	const bool is_unchanged =
	        counterpart != NULL &&
	        (name->is_frame || (counterpart->attr.ino == f->attr.ino &&
	                            counterpart->attr.version == f->attr.version));

	if (name == f->names && name->file->point != 0 && !name->is_skipped && !is_unchanged &&
	    !f->is_alive && !undo_vanishes(f))
		add_question(all,
		             (struct question){name, .point = f->point, f->attr.ino,
		                               counterpart != NULL ? counterpart->attr.ino : 0});
	UNDO_EACH_CHILD (child, name)
		ask_if_same(all, child);
}

static void take_if_same(struct undo *u, const struct question *q)
{
	struct undo_file *f = q->name->file;
	const int err = q->verdict.likeness != RESTORE_SAME ? q->verdict.err : 0;

	f->verdict = q->verdict;
	if (f->counterpart != NULL && f->counterpart->names->is_changed &&
	    is_only_touched(u, q, f->counterpart))
		f->verdict.likeness = RESTORE_SAME;
	if (f->counterpart != NULL && q->verdict.likeness == RESTORE_UNLIKE &&
	    !S_ISDIR(f->attr.mode)) {
		f->counterpart->counterpart = NULL;
		f->counterpart = NULL;
	}
	if (err != 0 && err != RFS_ENOTKEPT && err != RFS_EDESTROYED)
		undo_fail(u, q->name, err);
	for (struct undo_name *name = f->names; err != 0 && name != NULL; name = name->next_name) {
		undo_skip(u, name, err);
		/* The history lacks a part of this file. Skip the name only if the file is not paired with a present
		 * one. For example, a directory that still exists can get its old files back, even if its old extended
		 * attributes are lost. */
		name->is_skipped = f->counterpart == NULL;
	}
}

/* ---- the names of files ---- */

static void match_in_place(struct undo *u, struct undo_name *dir)
{
	UNDO_EACH_CHILD (old, dir) {
		struct undo_name *now = undo_find_name(dir->match, old->text);

		if (undo_vanishes(old->file)) {
			old->is_skipped = true;
			if (now == NULL || now->file->attr.version != old->file->attr.version)
				undo_skip(u, old, 0);
		} else if (now != NULL && now->file == old->file->counterpart) {
			match_names(old, now);
		}
		match_in_place(u, old);
	}
}

/* Find the renames that give a file its old names back. `f` is the file in the old tree. Each of its names that has no
 * `match` yet is matched with such a name of the present file. */
static void match_moved(const struct undo_file *f)
{
	struct undo_name *now = f->counterpart->names;

	for (struct undo_name *old = f->names; old != NULL; old = old->next_name) {
		while (now != NULL && now->match != NULL)
			now = now->next_name;
		if (old->match == NULL && now != NULL)
			match_names(old, now);
	}
}

void undo_match(struct undo *u)
{
	(void)progress_end(&u->progress);
	ask_nodes(u, u->now.root, ask_if_changed, take_if_changed);
	ask_nodes(u, u->old.root, ask_if_alive, take_if_alive);
	match_names(u->old.root, u->now.root);
	pair_by_name(u->old.root);
	ask_nodes(u, u->old.root, ask_if_same, take_if_same);
	match_in_place(u, u->old.root);
	for (const struct undo_file *f = u->files; f != NULL; f = f->next)
		if (f->counterpart != NULL && f->point != PAST_NOW)
			match_moved(f);
}
