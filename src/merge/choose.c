/* Gives each path its verdict: which sides have touched it since the split, and whether they ended up the same. */
#include "../base/minmax.h"
#include "../base/text.h"
#include "merge_priv.h"

void merge_set_verdict(const struct tree_name *name, enum merge_verdict verdict)
{
	merge_name(name)->verdict = verdict;
	if (merge_name(name)->twin != NULL)
		merge_name(merge_name(name)->twin)->verdict = verdict;
}

/* ---- the backup's side ---- */

/* Returns the log index of the backup's last change of the path. For a path that the backup lacks, this is the last
 * change of the directory from which it may have been removed. A directory does not change with its entries. */
static uint64_t find_last_change(struct merge_path p)
{
	const struct tree_name *above;

	if (p.backup != NULL) {
		const struct merge_name *n = merge_name(p.backup);

		return max_u64(n->placed_at, trees_is_dir(p.backup) ? n->age.rewritten_at
		                                                    : p.backup->file->attr.version);
	}
	above = merge_name(p.cluster->parent)->twin;
	if (above == NULL)
		return merge_name(p.cluster->parent)->changed_at;
	return max_u64(merge_name(above)->placed_at, above->file->attr.version);
}

/* Whether the backup's side has touched the path, as far as that differs from the cluster's. Returns 1, 0 or an error. */
static int is_touched_by_backup(const struct merge *m, struct merge_path p, bool is_by_cluster)
{
	if (p.backup != NULL)
		return merge_name(p.backup)->changed_at > m->common;
	if (!is_by_cluster || merge_name(p.cluster)->is_old)
		return 1;
	return merge_name(p.cluster)->changed_at > m->common ? merge_had_path(m, p.cluster) : 0;
}

/* ---- the cluster's side ---- */

static bool has_stayed(const struct tree_name *c)
{
	return merge_is_in_place(c) && merge_inode(c->file)->is_shared;
}

/* An interrupted merge has changed the entries of the directories that it was about to move or remove. */
static bool is_pending_dir(const struct tree_name *c)
{
	const struct merge_inode *inode = merge_inode(c->file);

	return trees_is_dir(c) && merge_name(c)->is_pending && (inode->is_shared || inode->is_gone);
}

/* Set `is_old` in the cluster's name `c`. Its parent has been checked. */
static int check_path_age(const struct merge *m, const struct tree_name *c)
{
	int rc = 1;

	if (has_stayed(c))
		rc = 1;
	else if (!merge_name(c->parent)->is_old)
		rc = 0;
	else if (!is_pending_dir(c) && !text_has_prefix(c->text, TREES_ASIDE_PREFIX))
		rc = merge_is_old_name(m, c);
	merge_name(c)->is_old = rc == 1;
	return rc < 0 ? rc : 0;
}

/* Whether the cluster's file `c` has a change that the backup lacks. Returns 1, 0 or an error. */
static int has_own_change(const struct merge *m, const struct tree_name *c)
{
	const struct tree_file *b = c->file->counterpart;
	int rc;

	if (!merge_is_mergeable(c) || !merge_name(c)->is_old)
		return 1;
	if ((b != NULL && merge_inode(b)->is_equal) || is_pending_dir(c))
		return 0;
	rc = merge_has_old_data(m, c->file);
	return rc < 0 ? rc : !rc;
}

/* Whether the cluster has touched the path, or has removed the backup's file under another name. Returns 1, 0 or an
 * error. */
static int is_touched_by_cluster(const struct merge *m, struct merge_path p)
{
	if (p.backup != NULL && merge_inode(p.backup->file)->is_gone &&
	    !merge_inode(p.backup->file)->is_equal)
		return 1;
	if (p.cluster != NULL)
		return has_own_change(m, p.cluster);
	if (merge_name(p.backup)->is_pending)
		return 0;
	return merge_name(p.backup)->is_removed ? 1 : merge_had_path(m, p.backup);
}

/* ---- verdicts ---- */

/* Compare the backup's file `b` with its counterpart, unless their versions make that unnecessary. */
static int compare_with_counterpart(const struct merge *m, struct tree_file *b)
{
	const bool is_changed = merge_is_changed(m, b->counterpart),
	           is_moved_here = !merge_inode(b)->is_shared &&
	                           merge_name(b->names)->placed_at > m->common;
	int rc;

	if (!merge_is_changed(m, b) && !is_moved_here && !(is_changed && S_ISDIR(b->attr.mode))) {
		merge_inode(b)->is_equal = !is_changed;
		return 0;
	}
	rc = merge_compare(m, b, b->counterpart, &b->likeness);
	merge_inode(b)->is_equal = b->likeness == TREE_SAME;
	return rc;
}

/* Both sides have touched the path, and have put unrelated files there. Returns 1 if these are equal, 0 or an error. */
static int have_ended_alike(const struct merge *m, struct merge_path p)
{
	enum tree_likeness likeness;
	int rc;

	if (p.backup == NULL || p.cluster == NULL || merge_is_in_place(p.backup) ||
	    merge_name(p.backup)->changed_at <= m->common)
		return 0;
	rc = merge_compare(m, p.backup->file, p.cluster->file, &likeness);
	return rc != 0 ? rc : likeness == TREE_SAME;
}

/* Returns the verdict, or an error. */
static int judge_path(const struct merge *m, struct merge_path p)
{
	uint64_t changed_at = merge_name(merge_name_of(p))->changed_at;
	int by_cluster, by_backup, rc;

	if (p.backup != NULL && merge_is_in_place(p.backup) &&
	    merge_inode(p.backup->file)->is_equal)
		return MERGE_SAME;
	if ((by_cluster = is_touched_by_cluster(m, p)) < 0)
		return by_cluster;
	if (by_cluster && (rc = have_ended_alike(m, p)) != 0)
		return rc < 0 ? rc : MERGE_SAME;
	if (by_cluster && p.cluster != NULL && merge_inode(p.cluster->file)->is_gone) {
		changed_at =
		        m->backup.index; /* the backup does not show when it removed that inode */
		by_backup = 1;
	} else if ((by_backup = is_touched_by_backup(m, p, by_cluster)) < 0) {
		return by_backup;
	}
	if (merge_is_settled(m, changed_at) || merge_is_settled(m, m->backup.index))
		return merge_is_open_conflict(m, p) ? MERGE_CONFLICT : MERGE_KEEP;
	if (!by_backup)
		return MERGE_KEEP;
	return by_cluster ? MERGE_CONFLICT : MERGE_TAKE;
}

static bool is_ignored(const struct merge *m, const struct tree_name *name)
{
	const struct tree_file *b = trees_find_file(&m->sides.wanted, name->file->attr.ino);

	return merge_name(name)->twin == NULL &&
	       (!merge_is_mergeable(name) || (b != NULL && b->is_spared));
}

static int choose_for_path(const struct merge *m, struct merge_path p)
{
	const struct tree_name *name = merge_name_of(p);
	struct merge_name *n = merge_name(name);
	int rc;

	n->changed_at = find_last_change(p);
	n->is_pending = text_has_prefix(name->text, TREES_ASIDE_PREFIX) ||
	                merge_is_pending(m, name) ||
	                (name->parent != NULL && merge_name(name->parent)->is_pending);
	if (n->twin != NULL) {
		merge_name(n->twin)->changed_at = n->changed_at;
		merge_name(n->twin)->is_pending = n->is_pending;
	}
	if (p.cluster != NULL && (rc = check_path_age(m, p.cluster)) != 0)
		return rc;
	if (is_ignored(m, name))
		rc = MERGE_IGNORE;
	else if (merge_is_key_table(name))
		rc = p.cluster != NULL ? MERGE_SAME : MERGE_KEEP;
	else if ((rc = judge_path(m, p)) < 0)
		return rc;
	if (rc == MERGE_CONFLICT && p.cluster == NULL && merge_is_made_on_demand(m, name))
		rc = MERGE_KEEP;
	merge_set_verdict(name, (enum merge_verdict)rc);
	return 0;
}

bool merge_is_made_on_demand(const struct merge *m, const struct tree_name *b)
{
	return trees_is_dir(b) &&
	       (merge_name(b)->age.is_implicit || merge_is_key_table(b) || m->fit != MERGE_FITS);
}

static void take_needed_dirs(const struct merge *m, const struct tree_name *b)
{
	while ((b = b->parent) != NULL && b->file->counterpart == NULL &&
	       merge_name(b)->twin == NULL && merge_is_made_on_demand(m, b))
		merge_set_verdict(b, MERGE_TAKE);
}

int merge_choose(struct merge *m)
{
	int rc = 0;

	for (struct tree_file *f = m->sides.files; f != NULL && rc == 0; f = f->next)
		if (!f->names->is_present && f->counterpart != NULL)
			rc = compare_with_counterpart(m, f);
	MERGE_EACH_IN_TREE (c, m->sides.present.root)
		if (rc == 0)
			rc = choose_for_path(m, merge_path_of(c));
	MERGE_EACH_IN_TREE (b, m->sides.wanted.root) {
		if (rc != 0 || merge_name(b)->twin != NULL)
			continue;
		rc = choose_for_path(m, merge_path_of(b));
		if (merge_name(b)->verdict == MERGE_TAKE)
			take_needed_dirs(m, b);
	}
	return rc;
}
