/* What the files behind merge.h share. */
#ifndef RFS_RAFTCTL_MERGE_MERGE_PRIV_H
#define RFS_RAFTCTL_MERGE_MERGE_PRIV_H

#include "../../base/err.h"
#include "merge.h"

#define MERGE_RECEIPT_PREFIX "trusted.raftfs.merged."

/* tree_name.own in merge.sides. */
struct merge_name {
	bool is_added;   /* the cluster gets this name of the backup */
	bool is_refused; /* the cluster cannot get this name of the backup */
	bool is_dropped; /* the cluster loses this name */
	bool is_zone;    /* this directory of the cluster has its own rules */
	bool has_quota;
	bool is_conflict; /* this file of the backup and its counterpart have both changed */
	bool is_equal; /* this file of the cluster has changed, but the backup lacks none of its data */
};

/* tree_file.own in merge.trees. */
struct merge_file {
	/* For a wanted file: its origins in merge.sides. One may be NULL. */
	const struct tree_file *in_backup, *in_cluster;
	uint64_t ino;     /* for a wanted file: its inode in the cluster, once it exists */
	uint64_t version; /* for a present file: the version that the next step expects */
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the first arguments are declared here */
#define MERGE_EACH_NAME(name, f)                                                                   \
	for (struct tree_name *name = (f)->names; (name) != NULL; (name) = (name)->next_name)
/* Visits `root` and all names below it, each directory before its files. */
#define MERGE_EACH_IN_TREE(name, root)                                                             \
	for (struct tree_name *name = (root); (name) != NULL; (name) = merge_next_name(name))
/* NOLINTEND(bugprone-macro-parentheses) */

static inline struct merge_name *merge_name(const struct tree_name *name)
{
	return name->own;
}

static inline struct merge_file *merge_file(const struct tree_file *f)
{
	return f->own;
}

static inline bool merge_is_changed(const struct merge *m, const struct tree_file *f)
{
	return f->attr.version > m->common;
}

/* ---- sides.c ---- */

/* `res` may be NULL. */
int merge_ask(const struct merge_side *s, const struct fs_op *op, struct fs_result *res);
/* Add all files of the point `at` (0: the present) to the empty tree `root`, except the reports of sync. */
int merge_read_tree(const struct merge_side *s, uint64_t at, struct trees *t,
                    struct tree_name *root);
int merge_find_point(struct merge_side *s, uint64_t common);
/* Whether the error of a read only means that the file or its old version is unavailable. */
bool merge_is_unavailable(int rc);
/* Append the names of the extended attributes, except receipts, each with its NUL. */
int merge_list_xattrs(const struct merge_side *s, uint64_t at, uint64_t ino, struct buf *names);
struct tree_name *merge_next_name(const struct tree_name *name);
struct tree_name *merge_find_path(struct tree_name *root, struct fs_str path); /* or NULL */

/* ---- compare.c ---- */

/* Compare the file `b` of the backup with its counterpart, ignoring times. */
int merge_compare(const struct merge *m, const struct tree_file *b, enum tree_likeness *likeness);
/* These return 1 if the file's data and attributes, the name or the inode are known to date from before the split, 0 if not, or
 * an error. */
int merge_has_old_data(const struct merge *m, const struct tree_file *f);
int merge_is_old_name(const struct merge *m, const struct tree_name *name);
int merge_is_old_inode(const struct merge *m, uint64_t ino);

/* ---- fit.c ---- */

void merge_judge_fit(struct merge *m); /* sets m->fit, and may raise m->common */

/* ---- receipt.c ---- */

int merge_read_receipt(struct merge *m);
/* Whether an earlier merge has handled the backup's log entry `index`. */
bool merge_is_settled(const struct merge *m, uint64_t index);

/* ---- choose.c ---- */

/* Decide for each file on its own: set struct merge_name, and the likeness of the backup's files to copy. */
int merge_choose(struct merge *m);
int merge_list_kept(struct merge *m);
void merge_add_conflict(struct merge *m, const struct tree_name *name);
/* Keep the names that the backup's file `b` has in the cluster, and the files that it would replace. */
void merge_keep_names(const struct tree_file *b);

/* ---- reconcile.c ---- */

/* Withdraw choices until the rest form a valid tree, and mix no database from both sides. */
int merge_reconcile(struct merge *m);

/* ---- protections.c ---- */

void merge_compare_access(struct merge *m);

/* ---- destroyed.c ---- */

int merge_find_destroyed(struct merge *m);

/* ---- copy.c ---- */

/* Create or update the file with the wanted name `name`. Its directory must be at its final path. */
int merge_copy_file(const struct merge *m, const struct tree_name *name);
/* Give the inode of the wanted file `f` the attributes from the backup. */
int merge_copy_attributes(const struct merge *m, const struct tree_file *f);

#endif
