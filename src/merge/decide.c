/* Builds the tree that the cluster should have after a merge. The functions of plan/trees.h then compute the steps that
 * turn the cluster's current tree into that one. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "merge_priv.h"

#define READ_TRIES 5u
/* In the merged tree, a file that only the backup has gets this bit in its inode number. The number then cannot clash
 * with an inode number of the cluster. */
#define NEW_INODE (1ull << 63)

/* ---- reading ---- */

static int read_side(struct merge_side *s, uint64_t common)
{
	struct fs_result res;
	int rc = merge_ask(s, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, &res);

	if (rc != 0)
		return rc;
	s->index = res.index;
	rc = merge_ask(s, &(struct fs_op){.kind = FS_OP_ACCESS_GET}, &res);
	if (rc != 0)
		return rc;
	s->access_hash = XXH3_64bits(res.data, res.data_len);
	s->access = access_decode(res.data, res.data_len);
	return s->access != NULL ? merge_find_point(s, common) : RFS_EPROTO;
}

static int read_trees(struct merge *m, bool follows_inodes)
{
	struct trees *t = &m->sides;
	int rc = -EAGAIN;

	for (unsigned i = 0; rc == -EAGAIN && i < READ_TRIES; i++) {
		trees_free(t);
		*t = (struct trees){follows_inodes, .name_bytes = sizeof(struct merge_name),
		                    .file_bytes = sizeof(struct merge_inode)};
		trees_begin(t);
		rc = merge_read_tree(&m->cluster, 0, t, t->present.root);
	}
	if (rc == 0)
		rc = merge_read_tree(&m->backup, 0, t, t->wanted.root);
	t->present.root->file->counterpart = t->wanted.root->file;
	t->wanted.root->file->counterpart = t->present.root->file;
	return rc;
}

/* ---- the trees before and after the merge ---- */

/* Add a name to m->trees. trees_add() would protect a file from removal if the file belongs to a session (attr.owner)
 * or has a time to live (attr.ttl_s). This function clears both fields, because choose.c has already decided which
 * files the merge removes. */
static struct tree_name *add_name(struct merge *m, struct tree_name *dir, const char *text,
                                  struct fs_attr attr)
{
	attr.owner = attr.ttl_s = 0;
	return trees_add(&m->trees, dir, fs_str_of(text), &attr, false);
}

static void add_present(struct merge *m, struct tree_name *dir, const struct tree_name *from)
{
	struct tree_name *name = add_name(m, dir, from->text, from->file->attr);

	merge_file(name->file)->version = from->file->attr.version;
	TREES_EACH_CHILD (child, from)
		add_present(m, name, child);
}

/* Whether copying the backup's file `b` needs a new inode in the cluster. The cluster's existing inode can be
 * overwritten atomically only if the new contents fit into one operation. */
static bool needs_new_inode(const struct tree_file *b)
{
	struct fs_str in_table;

	return b->likeness == TREE_UNLIKE ||
	       (b->likeness == TREE_OTHER_CONTENTS && b->attr.size > FS_WRITE_BYTES_MAX &&
	        !key_table_has_path(fs_str_of(b->names->key), &in_table));
}

static struct tree_name *add_wanted_name(struct merge *m, struct tree_name *dir,
                                         const struct tree_name *from)
{
	const struct tree_file *c = from->is_present ? from->file : from->file->counterpart;
	const struct tree_file *b = from->is_present ? from->file->counterpart : from->file;
	struct fs_attr attr = from->file->attr;
	struct tree_name *name;

	attr.ino = c != NULL ? c->attr.ino : attr.ino | NEW_INODE;
	name = add_name(m, dir, from->text, attr);
	*merge_file(name->file) = (struct merge_file){b, c, .ino = c != NULL ? attr.ino : 0};
	if (c == NULL) {
		name->file->likeness = TREE_UNLIKE;
	} else if (!from->is_present) {
		name->file->replaces = needs_new_inode(b);
		name->file->likeness = name->file->replaces ? TREE_OTHER_CONTENTS : b->likeness;
	}
	return name;
}

/* Add the path of `either` and all paths below it, each from the side that its verdict names. */
static void add_wanted(struct merge *m, struct tree_name *dir, const struct tree_name *either)
{
	const struct merge_path p = merge_path_of(either);
	const struct tree_name *from =
	        merge_name(either)->verdict == MERGE_TAKE ? p.backup : p.cluster;
	const struct tree_file *in_cluster;

	if (from == NULL)
		return;
	dir = add_wanted_name(m, dir, from);
	if (p.cluster != NULL)
		TREES_EACH_CHILD (child, p.cluster)
			if (merge_name(child)->verdict != MERGE_IGNORE)
				add_wanted(m, dir, child);
	if (p.backup != NULL)
		TREES_EACH_CHILD (child, p.backup)
			if (merge_name(child)->twin == NULL)
				add_wanted(m, dir, child);
	/* A file that is not merged stays in its directory, wherever that moves. */
	if ((in_cluster = merge_file(dir->file)->in_cluster) != NULL)
		TREES_EACH_CHILD (child, in_cluster->names)
			if (merge_name(child)->verdict == MERGE_IGNORE)
				add_wanted(m, dir, child);
}

static int list_steps(struct merge *m)
{
	int rc;

	if ((rc = merge_find_origins(m)) != 0 || (rc = merge_choose(m)) != 0 ||
	    (rc = merge_find_wholes(m)) != 0 || (rc = merge_reconcile(m)) != 0)
		return rc;
	m->trees = (struct trees){.follows_inodes = true, .file_bytes = sizeof(struct merge_file)};
	trees_begin(&m->trees);
	add_present(m, m->trees.present.root, m->sides.present.root);
	add_wanted(m, m->trees.wanted.root, m->sides.present.root);
	trees_pair(&m->trees);
	trees_list_steps(&m->trees);
	return 0;
}

/* ---- the decision ---- */

static int decide_for_fitting_backup(struct merge *m)
{
	int rc;

	/* On both sides, find the history point for m->common, the last log index that the sides share. read_side() has
	 * already done that, but merge_judge_fit() may have raised m->common since. */
	if ((rc = merge_find_point(&m->backup, m->common)) != 0 ||
	    (rc = merge_find_point(&m->cluster, m->common)) != 0 ||
	    (rc = merge_read_receipts(m)) != 0 || (rc = list_steps(m)) != 0)
		return rc;
	if (!m->keeps_access)
		merge_compare_access(m);
	return merge_find_destroyed(m);
}

int merge_decide(struct merge *m)
{
	int rc;

	m->knows_common = m->common != 0;
	if ((rc = read_side(&m->backup, m->common)) != 0 ||
	    (rc = read_side(&m->cluster, m->common)) != 0)
		return rc;
	if (m->backup.index < m->common) {
		m->fit = MERGE_ENDS_EARLY;
		return 0;
	}
	if ((rc = read_trees(m, true)) != 0)
		return rc;
	merge_judge_fit(m);
	if (m->has_reused_inodes && (rc = read_trees(m, false)) != 0)
		return rc;
	if (m->fit == MERGE_FITS)
		return decide_for_fitting_backup(m);
	if (m->is_forced && (rc = read_trees(m, false)) == 0)
		rc = list_steps(m);
	return rc;
}

bool merge_has_same_steps(const struct merge *a, const struct merge *b)
{
	if (a->trees.n_steps != b->trees.n_steps)
		return false;
	for (size_t i = 0; i < a->trees.n_steps; i++) {
		const struct tree_step *x = &a->trees.steps[i], *y = &b->trees.steps[i];
		const struct fs_attr *p = &x->name->file->attr, *q = &y->name->file->attr;

		if (x->kind != y->kind || strcmp(x->key, y->key) != 0 || p->ino != q->ino ||
		    (!S_ISDIR(p->mode) && p->version != q->version))
			return false;
	}
	return true;
}

void merge_free(struct merge *m)
{
	trees_free(&m->sides);
	trees_free(&m->trees);
	text_list_free(&m->conflicts);
	text_list_free(&m->kept);
	text_list_free(&m->open_dirs);
	text_list_free(&m->destroyed);
	text_list_free(&m->forgotten);
	access_free(m->backup.access);
	access_free(m->cluster.access);
	free(m->access);
	free(m->receipt.copies);
	buf_free(&m->receipt.conflicts);
	buf_free(&m->receipt.pending);
}
