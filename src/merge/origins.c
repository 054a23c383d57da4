/* Finds out which files of the two sides belong together, and which of them already existed before the split. */
#include "../base/minmax.h"
#include "merge_priv.h"

/* ---- paths ---- */

static void find_twins(struct tree_name *b, struct tree_name *c)
{
	merge_name(b)->twin = c;
	merge_name(c)->twin = b;
	TREES_EACH_CHILD (child, b) {
		struct tree_name *twin = trees_find_name(c, child->text);

		if (twin != NULL && merge_is_mergeable(child))
			find_twins(child, twin);
	}
}

static int read_ages(const struct merge *m)
{
	MERGE_EACH_IN_TREE (b, m->sides.wanted.root) {
		struct merge_name *n = merge_name(b);
		const bool is_top = b->parent == NULL || merge_is_key_table(b);
		const int rc = store_get_age(m->store, (is_top ? b : b->parent)->file->attr.ino,
		                             fs_str_of(is_top ? "" : b->text), &n->age);

		if (rc != 0)
			return rc;
		if (!is_top)
			n->placed_at = max_u64(n->age.named_at, merge_name(b->parent)->placed_at);
	}
	return 0;
}

/* ---- inodes ---- */

/* Pair the files that an earlier merge has copied with their originals. */
static void follow_copies(const struct merge *m)
{
	const struct merge_receipt *r = &m->receipt;

	for (const struct merge_copy *copy = r->copies; copy < r->copies + r->n_copies; copy++) {
		struct tree_file *b = trees_find_file(&m->sides.wanted, copy->backup_ino),
		                 *c = trees_find_file(&m->sides.present, copy->cluster_ino);

		if (c == NULL)
			continue;
		merge_inode(c)->original = copy->backup_ino;
		merge_inode(c)->is_intact_copy |=
		        copy->is_inherited && c->attr.version == copy->cluster_version;
		if (b != NULL && b->counterpart == NULL && c->counterpart == NULL &&
		    !b->is_spared && ((b->attr.mode ^ c->attr.mode) & S_IFMT) == 0) {
			b->counterpart = c;
			c->counterpart = b;
		}
	}
}

static void mark_shared(const struct merge *m)
{
	for (struct tree_file *f = m->sides.files; f != NULL; f = f->next)
		merge_inode(f)->is_shared = f->counterpart != NULL;
}

/* Inode numbers only increase. So every inode up to one that provably existed at the log index `index` is at least as
 * old. Returns the highest such number. `index` must be in the backup's log. */
static uint64_t find_last_old_ino(const struct merge *m, uint64_t index)
{
	uint64_t last = 0;

	MERGE_EACH_IN_TREE (b, m->sides.wanted.root)
		if (merge_name(b)->age.written_at <= index)
			last = max_u64(last, b->file->attr.ino);
	MERGE_EACH_IN_TREE (c, m->sides.present.root) {
		const struct fs_attr *a = &c->file->attr;
		const struct tree_file *b = trees_find_file(&m->sides.wanted, a->ino);

		/* After a rollback, both sides may have given the same number to new files. */
		if (!merge_is_changed(m, c->file) ||
		    (b != NULL && (m->knows_common || b->attr.atime_ns == a->atime_ns)))
			last = max_u64(last, a->ino);
	}
	return last;
}

/* Set `is_gone` in `f` if the other side has removed this inode. All inodes up to `last_old` were on both sides. */
static int check_gone(const struct merge *m, struct tree_file *f, uint64_t last_old)
{
	int rc = 1;

	if (merge_inode(f)->is_shared)
		return 0;
	if (f->attr.ino > last_old && (rc = merge_had_inode(m, f->attr.ino)) < 0)
		return rc;
	merge_inode(f)->is_gone |= rc == 1;
	return 0;
}

static int mark_gone(const struct merge *m)
{
	const struct merge_receipt *r = &m->receipt;
	uint64_t last_of_cluster = find_last_old_ino(m, m->common),
	         last_of_backup = find_last_old_ino(m, merge_horizon(m)), last_copied = 0;
	int rc = 0;

	/* The cluster began a new epoch at the split, and so its new inodes have higher numbers than all of the backup. */
	if (m->knows_common && m->epoch <= m->common)
		last_of_cluster = store_next_ino(m->store) - 1;
	for (const struct merge_copy *copy = r->copies; copy < r->copies + r->n_copies; copy++) {
		struct tree_file *b = trees_find_file(&m->sides.wanted, copy->backup_ino);

		if (b != NULL)
			merge_inode(b)->is_gone = !merge_inode(b)->is_shared;
		if (b != NULL || copy->is_inherited)
			last_copied = max_u64(last_copied, copy->backup_ino);
	}
	for (struct tree_file *f = m->sides.files; f != NULL && rc == 0; f = f->next) {
		const uint64_t original = merge_inode(f)->original;

		if (original != 0 && original <= max_u64(last_copied, last_of_backup))
			merge_inode(f)->is_gone = !merge_inode(f)->is_shared;
		rc = check_gone(m, f, f->names->is_present ? last_of_cluster : last_of_backup);
	}
	return rc != 0 ? rc : merge_find_removals(m, last_of_backup);
}

int merge_find_origins(struct merge *m)
{
	const int rc = read_ages(m);

	if (rc != 0)
		return rc;
	find_twins(m->sides.wanted.root, m->sides.present.root);
	if (!m->sides.follows_inodes) {
		trees_pair(&m->sides);
		mark_shared(m);
		return 0;
	}
	follow_copies(m);
	mark_shared(m);
	trees_pair(&m->sides);
	return mark_gone(m);
}
