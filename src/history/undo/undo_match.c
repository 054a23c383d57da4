/* For `raftctl undo` and `revert`: finds out how each old file from the history differs from the file as it is now. The
 * nodes compare the two files, so that hardly any contents cross the network. */
#include <errno.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../model/key_table.h"
#include "../reading/sync_traces.h"
#include "undo_priv.h"

#define QUESTIONS_PAGE 512u
/* All calls of has_same_contents() together read at most COMPARED_BYTES_MAX bytes. Each file counts as its size plus
 * TRIP_BYTES, which stands for the cost of a round trip to the nodes. */
#define COMPARED_BYTES_MAX (16u << 20)
#define TRIP_BYTES         (64u << 10)

/* ---- asking the nodes to compare old and present files ---- */

struct questions {
	const struct trees *trees;
	struct question {
		struct tree_name *name;
		uint64_t point, old_ino, ino;
		struct restore_verdict verdict;
		uint64_t
		        index; /* the log index at which a node compared the old file with the present one */
	} *at;
	size_t n, cap;
};

static void add_question(struct questions *all, struct question q)
{
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(q));
	all->at[all->n++] = q;
}

/* Ask the nodes to compare as many pairs of files as fit into one request, starting at all->at[*i]. Advances *i past
 * the pairs that the nodes have compared. */
static int ask_page(struct undo *u, struct questions *all, size_t *i)
{
	struct fs_op op = {FS_OP_PAST_COMPARE, .past.from = all->at[*i].point};
	struct fs_result result;
	SCOPED(buf_free) struct buf pairs = {0};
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
	rc = cluster_ask(u->cluster, &op, &result);
	r = reader_of(result.data, result.data_len);
	while (rc == 0 && *i < end && restore_verdict_next(&r, &all->at[*i].verdict))
		all->at[(*i)++].index = result.index;
	return rc == 0 && *i == first ? RFS_EPROTO : rc;
}

/* Ask the nodes to compare files of the tree `root`. `ask` collects the pairs of files to compare, and `take` is called
 * with the result for each pair. */
static void ask_nodes(struct undo *u, struct tree_name *root,
                      void (*ask)(struct questions *all, struct tree_name *name),
                      void (*take)(struct undo *u, const struct question *q))
{
	struct questions all = {.trees = &u->trees};
	int rc;

	ask(&all, root);
	progress_begin(u->plan.user.progress, "comparing", all.n, false);
	for (size_t i = 0; u->failure.code == 0 && i < all.n;
	     progress_set(u->plan.user.progress, i))
		if ((rc = ask_page(u, &all, &i)) != 0)
			undo_fail(u, all.at[i].name, rc);
	(void)progress_end(u->plan.user.progress);
	for (size_t i = 0; u->failure.code == 0 && i < all.n; i++)
		take(u, &all.at[i]);
	free(all.at);
}

/* ---- finding files that later commands changed and then changed back; such files do not prevent an undo ---- */

/* Whether the present file `now` differs from its old version only by a newer mtime, which an earlier `undo --touch`
 * may have set. The file then counts as unchanged. With --touch, it does not matter which program set the mtime. */
static bool is_only_touched(struct undo *u, const struct question *q, const struct tree_file *now)
{
	return q->verdict.likeness == RESTORE_DIFFERS &&
	       (q->verdict.err == 0 || q->verdict.err == -EFBIG) &&
	       undo_is_only_touched(u, q->point, q->old_ino, &now->attr) &&
	       (u->options.touches || undo_is_last_changed_by_raftctl(u, now));
}

static void ask_if_changed(struct questions *all, struct tree_name *name)
{
	if (undo_name(name)->then_ino != 0)
		add_question(all,
		             (struct question){name, .point = undo_name(name)->then_point,
		                               undo_name(name)->then_ino, name->file->attr.ino});
	TREES_EACH_CHILD (child, name)
		ask_if_changed(all, child);
}

static void take_if_changed(struct undo *u, const struct question *q)
{
	undo_name(q->name)->is_changed =
	        q->verdict.likeness != RESTORE_SAME && !is_only_touched(u, q, q->name->file) &&
	        !(q->verdict.err == -EFBIG &&
	          undo_is_identical(u, q->point, q->old_ino, &q->name->file->attr)) &&
	        !(trees_is_dir(q->name) && q->old_ino == q->ino &&
	          history_is_order(u->cluster, q->ino, q->point, PAST_NOW));
}

/* ---- finding removed hard links whose inode still exists; they are restored as links, not as copies ---- */

static void ask_if_alive(struct questions *all, struct tree_name *name)
{
	const struct tree_file *f = name->file;

	if (name == f->names && f->counterpart == NULL && trees_has_names_outside(all->trees, f) &&
	    !f->is_spared)
		add_question(all, (struct question){name, .point = undo_file(f)->point, f->attr.ino,
		                                    f->attr.ino});
	TREES_EACH_CHILD (child, name)
		ask_if_alive(all, child);
}

static void take_if_alive(struct undo *, const struct question *q)
{
	q->name->file->is_alive = q->verdict.likeness == RESTORE_SAME;
	undo_file(q->name->file)->bytes = q->verdict.bytes;
	undo_file(q->name->file)->version = q->index;
}

/* ---- comparing each old file with the corresponding present file ---- */

static void ask_if_same(struct questions *all, struct tree_name *name)
{
	const struct tree_file *f = name->file, *counterpart = f->counterpart;
	const bool is_unchanged =
	        counterpart != NULL &&
	        (name->is_frame || (counterpart->attr.ino == f->attr.ino &&
	                            counterpart->attr.version == f->attr.version));

	if (name == f->names && undo_file(name->file)->point != 0 && !name->is_skipped &&
	    !is_unchanged && !f->is_alive && !f->is_spared)
		add_question(all,
		             (struct question){name, .point = undo_file(f)->point, f->attr.ino,
		                               counterpart != NULL ? counterpart->attr.ino : 0});
	TREES_EACH_CHILD (child, name)
		ask_if_same(all, child);
}

/* Whether to restore a file as a new inode instead of overwriting it in place. If the command being undone replaced the
 * inode, as a package upgrade does, the undo replaces it too: the file may be a running executable. A file with several
 * hard links is always overwritten, so that its names keep sharing one inode. */
static bool must_replace(const struct tree_file *old)
{
	const struct fs_attr *then = &old->attr, *now = &old->counterpart->attr;

	return then->ino != now->ino && S_ISREG(then->mode) && old->n_names == 1 &&
	       now->nlink == 1 &&
	       !key_table_has_path(fs_str_of(old->names->key), &(struct fs_str){0}) &&
	       (undo_file(old)->needs_staging || undo_file(old)->bytes >= then->size);
}

/* Whether the file `old` from the history has the same contents as the current file. The nodes report that two files
 * differ, but not whether the contents or the attributes differ. So this function may have to read both files.
 *
 * The nodes also report how many bytes a restore would copy, and a restore does not copy unchanged contents. So if that
 * number is less than the file's size, the contents are the same, and this function reads nothing.
 *
 * All calls together read at most COMPARED_BYTES_MAX bytes. Beyond that limit, this function guesses: it returns true
 * only if the change looks like a chmod or chown. */
static bool has_same_contents(struct undo *u, const struct tree_file *old)
{
	const struct fs_attr *then = &old->attr, *now = &old->counterpart->attr;

	if (!S_ISREG(then->mode))
		return true;
	if (then->size != now->size || undo_file(old)->needs_staging)
		return false;
	if (then->size == 0 || undo_file(old)->bytes < then->size)
		return true;
	u->compared_bytes += TRIP_BYTES + then->size;
	if (u->compared_bytes <= COMPARED_BYTES_MAX)
		return undo_has_same_contents(u, undo_file(old)->point, then->ino, now);
	return then->mtime_ns == now->mtime_ns && trees_compare_files(now, then, true) != TREE_SAME;
}

/* Record how a file from the history differs from the current file, according to the nodes' reply in `q`. If the file
 * would be restored in place, but its old version is missing from the history, the file stays marked TREE_SAME. The
 * undo then leaves it alone. */
static void take_likeness(struct undo *u, const struct question *q)
{
	struct tree_file *f = q->name->file;

	if (q->verdict.likeness == RESTORE_UNLIKE && !S_ISDIR(f->attr.mode))
		trees_set_likeness(f, TREE_UNLIKE);
	if (f->counterpart != NULL && undo_file(f)->needs_staging &&
	    undo_is_identical(u, q->point, q->old_ino, &f->counterpart->attr))
		return;
	if (f->counterpart == NULL || q->verdict.likeness == RESTORE_SAME ||
	    (q->verdict.err != 0 && q->verdict.err != -EFBIG) ||
	    (undo_name(f->counterpart->names)->is_changed && is_only_touched(u, q, f->counterpart)))
		return;
	f->replaces = must_replace(f);
	trees_set_likeness(f, !f->replaces && has_same_contents(u, f) ? TREE_OTHER_ATTRIBUTES
	                                                              : TREE_OTHER_CONTENTS);
}

static void take_if_same(struct undo *u, const struct question *q)
{
	struct tree_file *f = q->name->file;
	const int err = q->verdict.likeness != RESTORE_SAME && q->verdict.err != -EFBIG
	                        ? q->verdict.err
	                        : 0;

	undo_file(f)->needs_staging = q->verdict.err == -EFBIG;
	undo_file(f)->bytes = q->verdict.bytes;
	take_likeness(u, q);
	if (err != 0 && err != RFS_ENOTKEPT && err != RFS_EDESTROYED)
		undo_fail(u, q->name, err);
	for (struct tree_name *name = f->names; err != 0 && name != NULL; name = name->next_name) {
		undo_skip(u, name->key, err);
		/* The history is missing a part of this file, and undo_skip() has recorded that for the user. If the
		 * file no longer exists, it cannot be recreated, so the plan omits it. A file that still exists stays
		 * in the plan. For example, the undo can restore the files in an existing directory even if that
		 * directory's old extended attributes are lost. */
		name->is_skipped = f->counterpart == NULL;
	}
}

/* ---- files that belong to a session or have a time to live are neither restored nor removed ---- */

static void skip_vanishing(struct undo *u, struct tree_name *name)
{
	if (name->is_left) {
		undo_skip(u, name->key, 0);
	} else if (!name->is_present && name->file->is_spared) {
		const struct tree_name *now = trees_find_rival(name);

		name->is_skipped = true;
		if (now == NULL || now->file->attr.version != name->file->attr.version)
			undo_skip(u, name->key, 0);
	}
	TREES_EACH_CHILD (child, name)
		skip_vanishing(u, child);
}

/* A missing directory that only leads to old files is created for their sake. So skip it if all of them are skipped. */
static void skip_needless_frames(struct tree_name *name)
{
	bool is_needed = !name->is_frame || name->match != NULL;

	TREES_EACH_CHILD (child, name) {
		skip_needless_frames(child);
		is_needed |= !child->is_skipped;
	}
	name->is_skipped |= !is_needed;
}

void undo_match(struct undo *u)
{
	(void)progress_end(u->plan.user.progress);
	ask_nodes(u, u->trees.present.root, ask_if_changed, take_if_changed);
	ask_nodes(u, u->trees.wanted.root, ask_if_alive, take_if_alive);
	trees_pair(&u->trees);
	ask_nodes(u, u->trees.wanted.root, ask_if_same, take_if_same);
	if (u->failure.code != 0)
		return;
	skip_vanishing(u, u->trees.wanted.root);
	skip_needless_frames(u->trees.wanted.root);
	trees_list_steps(&u->trees);
	skip_vanishing(u, u->trees.present.root);
}
