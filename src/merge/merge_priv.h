/* Internal declarations, shared by the files that implement merge.h. */
#ifndef RFS_MERGE_MERGE_PRIV_H
#define RFS_MERGE_MERGE_PRIV_H

#include "../base/err.h"
#include "merge.h"

#define MERGE_RECEIPT_PREFIX "trusted.raftfs.merged."

/* What the merge has decided about one name in merge.sides. Stored in tree_name.own. */
struct merge_name {
	bool is_added;   /* this name from the backup will be added to the cluster */
	bool is_refused; /* this name from the backup cannot be added to the cluster */
	bool is_dropped; /* this name will be removed from the cluster */
	bool is_zone;    /* this directory of the cluster has its own access rules */
	bool has_quota;
	/* This file of the backup conflicts with the corresponding file in the cluster. */
	bool is_conflict;
	/* Set for a file of the cluster if its data is the same as in the backup, or has not changed since the
	 * split. */
	bool is_equal;
};

/* The merge's state for one file in merge.trees. Stored in tree_file.own. */
struct merge_file {
	/* Used for a file of the merged tree (merge.trees.wanted): the same file in the backup's tree and in the
	 * cluster's tree. A pointer is NULL if that side does not have the file. */
	const struct tree_file *in_backup, *in_cluster;
	uint64_t ino; /* for a file of the merged tree: its inode in the cluster, once it exists */
	/* The version that the merge expects this file to have in the cluster. If the file has another version, the
	 * merge's next change to the file fails. Set only for the files in merge.trees.present. */
	uint64_t version;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `name` is declared by the macros */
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

/* Execute `op` on the side `s`. `res` may be NULL; its data is valid until the next call for that side. */
int merge_ask(const struct merge_side *s, const struct fs_op *op, struct fs_result *res);
/* Read all files of the side `s`, as they were at the history point `at` (0: as they are now), into the empty tree
 * `root`. The status reports that `raftctl sync` stores in the cluster are skipped. */
int merge_read_tree(const struct merge_side *s, uint64_t at, struct trees *t,
                    struct tree_name *root);
int merge_find_point(struct merge_side *s, uint64_t common);
/* Whether the read error `rc` only means that the file, or the requested old version of it, does not exist. */
bool merge_is_unavailable(int rc);
/* Append the NUL-terminated names of the inode's extended attributes to `names`. The attributes that record earlier
 * merges (MERGE_RECEIPT_PREFIX) are skipped. */
int merge_list_xattrs(const struct merge_side *s, uint64_t at, uint64_t ino, struct buf *names);
struct tree_name *merge_next_name(const struct tree_name *name);

/* ---- compare.c ---- */

/* Compare the backup's file `b` with the corresponding file in the cluster. Timestamps are ignored. */
int merge_compare(const struct merge *m, const struct tree_file *b, enum tree_likeness *likeness);
/* Test whether something dates from before the split. merge_has_old_data() tests the data and attributes of a file,
 * merge_is_old_name() tests a name, and merge_is_old_inode() tests an inode. Each returns 1 for yes, 0 for no or
 * unknown, or a negative error. */
int merge_has_old_data(const struct merge *m, const struct tree_file *f);
int merge_is_old_name(const struct merge *m, const struct tree_name *name);
int merge_is_old_inode(const struct merge *m, uint64_t ino);

/* ---- fit.c ---- */

/* Check that the backup and the cluster had the same log up to the index m->common, and store the result in m->fit. If
 * they also share later changes, raise m->common to the last of those. */
void merge_judge_fit(struct merge *m);

/* ---- receipt.c ---- */

int merge_read_receipt(struct merge *m);
/* Whether an earlier merge already handled the backup's log entry `index`. */
bool merge_is_settled(const struct merge *m, uint64_t index);

/* ---- choose.c ---- */

/* Decide for each file, without regard to other files, what the merge does with it. Sets the flags in each name's
 * struct merge_name. A file of the backup that must be copied gets a `likeness` other than TREE_SAME. */
int merge_choose(struct merge *m);
int merge_list_kept(struct merge *m);
void merge_add_conflict(struct merge *m, const struct tree_name *name);
/* Cancel all renames, links and unlinks that are planned for the backup's file `b`. The corresponding file in the
 * cluster keeps its names. If a name of `b` would have replaced another file of the cluster, that file is kept too. */
void merge_keep_names(const struct tree_file *b);

/* ---- reconcile.c ---- */

/* Cancel those decisions of merge_choose() that are invalid in combination. Examples are two renames that form a cycle,
 * and an SQLite database that would get its main file from one side and its journal from the other. */
int merge_reconcile(struct merge *m);

/* ---- protections.c ---- */

void merge_compare_access(struct merge *m);

/* ---- destroyed.c ---- */

int merge_find_destroyed(struct merge *m);

/* ---- copy.c ---- */

/* Copy a file from the backup to the cluster, by creating or updating it there. `name` is the file's name in the merged
 * tree (m->trees.wanted). In the cluster, the parent directory must already be at its final path. */
int merge_copy_file(const struct merge *m, const struct tree_name *name);
/* Copy the attributes of `f` from the backup to the cluster. `f` is a file of the merged tree (m->trees.wanted). */
int merge_copy_attributes(const struct merge *m, const struct tree_file *f);

#endif
