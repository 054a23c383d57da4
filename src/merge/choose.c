/* Decides for each file whether the merge (merge.h) keeps the data that is in the cluster, or takes the data from the
 * backup. Which paths the file has after the merge is decided separately, because the file may have been renamed,
 * linked or unlinked in the cluster or in the backup. */
#include <string.h>
#include "../model/key_table.h"
#include "merge_priv.h"

static bool is_mergeable(const struct tree_file *f)
{
	return !f->is_spared && !S_ISSOCK(f->attr.mode) &&
	       strcmp(f->names->key, KEY_TABLE_NAME) != 0;
}

void merge_add_conflict(struct merge *m, const struct tree_name *name)
{
	text_list_add(&m->conflicts, "%s", name->parent != NULL ? name->key : "/");
}

void merge_keep_names(const struct tree_file *b)
{
	MERGE_EACH_NAME (name, b) {
		const struct tree_name *rival = trees_find_rival(name);

		if (rival != NULL && rival->file->counterpart == NULL)
			merge_name(rival)->is_dropped = false;
		merge_name(name)->is_added = false;
		merge_name(name)->is_refused = true;
	}
	if (b->counterpart != NULL)
		MERGE_EACH_NAME (name, b->counterpart)
			merge_name(name)->is_dropped = false;
}

/* ---- files in both the backup and the cluster; choose_names() and choose_data() return 1 for a conflict ---- */

static bool is_on_both_sides(const struct tree_name *name)
{
	const struct tree_name *rival = trees_find_rival(name);

	return name->parent == NULL || (rival != NULL && rival->file == name->file->counterpart);
}

static int choose_names(const struct merge *m, const struct tree_file *b)
{
	bool adds = false, keeps = false, has_moved = false;
	int rc;

	MERGE_EACH_NAME (name, b) {
		if (is_on_both_sides(name))
			continue;
		if ((rc = merge_is_old_name(m, name)) < 0)
			return rc;
		merge_name(name)->is_added = rc == 0;
		adds |= rc == 0;
	}
	MERGE_EACH_NAME (name, b->counterpart) {
		const bool is_shared = is_on_both_sides(name);

		if ((rc = is_shared ? 0 : merge_is_old_name(m, name)) < 0)
			return rc;
		merge_name(name)->is_dropped = rc == 1;
		keeps |= rc == 0;
		has_moved |= rc == 0 && !is_shared;
	}
	return adds ? has_moved : !keeps;
}

static int choose_data(const struct merge *m, struct tree_file *b)
{
	enum tree_likeness likeness;
	int rc = merge_compare(m, b, &likeness);

	if (rc != 0)
		return rc;
	rc = likeness == TREE_SAME ? 1 : merge_has_old_data(m, b->counterpart);
	if (rc == 1) {
		b->likeness = likeness;
		MERGE_EACH_NAME (name, b->counterpart)
			merge_name(name)->is_equal = true;
	} else if (rc == 0 && b->attr.ino == b->counterpart->attr.ino) {
		rc = merge_has_old_data(m, b);
	}
	return rc < 0 ? rc : rc == 0;
}

static int choose_for_pair(struct merge *m, struct tree_file *b)
{
	const bool is_settled = merge_is_settled(m, b->attr.version);
	int data, names;

	if (is_settled && b->counterpart->attr.version > m->receipt.at)
		return 0;
	if ((data = b->counterpart->is_spared ? 1 : choose_data(m, b)) < 0)
		return data;
	if ((names = choose_names(m, b)) < 0)
		return names;
	if (data == 1 || names == 1) {
		b->likeness = TREE_SAME;
		merge_keep_names(b);
		merge_add_conflict(m, b->names);
		merge_name(b->names)->is_conflict = true;
	}
	return 0;
}

/* ---- files that are only in the backup, or only in the cluster ---- */

static void choose_for_backup_file(struct merge *m, const struct tree_file *b)
{
	MERGE_EACH_NAME (name, b) {
		const struct tree_name *top = name, *rival;

		if (!merge_is_settled(m, b->attr.version)) {
			merge_name(name)->is_added = true;
			continue;
		}
		/* An earlier merge already handled the backup's file `b`, so do not add `b` again. But if a different
		 * file occupies the path of `b` in the cluster, and has not changed since the earlier merge, report
		 * that conflict again. */
		while (top->parent->match == NULL)
			top = top->parent;
		rival = trees_find_rival(top);
		if (rival != NULL && rival->file->attr.version <= m->receipt.at)
			merge_add_conflict(m, name);
	}
}

int merge_choose(struct merge *m)
{
	int rc;

	MERGE_EACH_IN_TREE (name, m->sides.present.root) {
		const struct tree_file *f = name->file;

		merge_name(name)->is_dropped =
		        f->counterpart == NULL && is_mergeable(f) && !merge_is_changed(m, f) &&
		        trees_find_file(&m->sides.wanted, f->attr.ino) == NULL;
	}
	MERGE_EACH_IN_TREE (name, m->sides.wanted.root) {
		struct tree_file *b = name->file;

		if (name != b->names || !is_mergeable(b) || !merge_is_changed(m, b))
			continue;
		if (b->counterpart == NULL)
			choose_for_backup_file(m, b);
		else if ((rc = choose_for_pair(m, b)) != 0)
			return rc;
	}
	return 0;
}

/* List in m->kept the files that were removed on the backup's side of the split, but that the merge keeps in the
 * cluster.
 *
 * Consider a file that only the cluster has. If it existed before the split, the backup's side removed it; otherwise
 * it is new. `last_shared` is the highest inode number that both sides have. Inode numbers only increase, so a file
 * with a lower number existed before the split. For a file with a higher number, this function looks in the history. */
int merge_list_kept(struct merge *m)
{
	uint64_t last_shared = 0;

	for (const struct tree_file *f = m->sides.present.by_ino; f != NULL; f = f->hh.next)
		if (f->attr.ino > last_shared &&
		    trees_find_file(&m->sides.wanted, f->attr.ino) != NULL)
			last_shared = f->attr.ino;
	MERGE_EACH_IN_TREE (name, m->sides.present.root) {
		const struct tree_file *f = name->file;
		int rc;

		if (f->counterpart != NULL || !is_mergeable(f) || merge_name(name)->is_dropped)
			continue;
		rc = f->attr.ino < last_shared ? 1 : merge_is_old_inode(m, f->attr.ino);
		if (rc < 0)
			return rc;
		if (rc == 1)
			text_list_add(&m->kept, "%s", name->key);
	}
	text_list_sort(&m->kept, NULL);
	return 0;
}
