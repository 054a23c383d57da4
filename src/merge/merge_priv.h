/* Internal declarations, shared by the files that implement merge.h. */
#ifndef RFS_MERGE_MERGE_PRIV_H
#define RFS_MERGE_MERGE_PRIV_H

#include <string.h>
#include "../base/err.h"
#include "../model/key_table.h"
#include "../store/ages.h"
#include "merge.h"

#define MERGE_RECEIPT_PREFIX   "trusted.raftfs.merged."
#define MERGE_TEMPORARY_PREFIX ".raftctl-merge-"
#define MERGE_PAGE_BYTES       (256u << 10)

/* What the merge does with a path. Only MERGE_TAKE changes the cluster. */
enum merge_verdict {
	MERGE_SAME,     /* both sides have the same there */
	MERGE_KEEP,     /* only the cluster has touched it, or an earlier merge has handled it */
	MERGE_TAKE,     /* it gets the backup's state, which may be that it does not exist */
	MERGE_CONFLICT, /* the backup's change is not merged */
	MERGE_IGNORE,   /* only one side has it, and merge_is_mergeable() is false */
};

/* What the merge knows about one name in merge.sides. Stored in tree_name.own. */
struct merge_name {
	struct tree_name *twin; /* the same path on the other side, or NULL */
	bool is_whole;          /* see wholes.c */
	uint64_t deployed_at;   /* FS_XATTR_DEPLOYED, or 0 */

	/* These three describe the path, so they are equal in both twins. */
	enum merge_verdict verdict;
	uint64_t changed_at; /* the backup's side has not touched the path after this log index */
	bool is_pending;     /* an interrupted merge was changing this path, or one above it */

	/* Only in the backup's tree: */
	struct store_age age;
	uint64_t placed_at; /* the newest age.named_at of the path's components */
	/* Set by removals.c, for files that the cluster lacks: */
	bool is_removed; /* the cluster may have removed an earlier version, or a file at its path */
	/* The merge's own steps can make it look as if the cluster had removed an earlier version. */
	bool is_successor;

	/* Only in the cluster's tree: */
	bool is_old;  /* the file had this path before the split, or has it on both sides */
	bool is_zone; /* this directory has its own access rules */
	bool has_quota;
};

/* What the merge knows about one file in merge.sides. Stored in tree_file.own. */
struct merge_inode {
	/* The counterpart is the same inode, or its copy from an earlier merge. Otherwise it only has the same name. */
	bool is_shared;
	bool is_gone; /* the other side had this inode too, and has removed it */
	bool is_equal; /* only in the backup's tree: the counterpart has the same contents and attributes */

	/* Only in the cluster's tree: */
	uint64_t
	        original; /* the backup's inode that corresponded to it in an earlier merge, or 0 */
	bool is_intact_copy; /* it is as that merge left it, and the backup has those changes too */
};

/* The names that a path has in merge.sides. One of them may be NULL. */
struct merge_path {
	const struct tree_name *backup, *cluster;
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

static inline struct merge_inode *merge_inode(const struct tree_file *f)
{
	return f->own;
}

static inline struct merge_path merge_path_of(const struct tree_name *name)
{
	const struct tree_name *twin = merge_name(name)->twin;

	return name->is_present ? (struct merge_path){twin, name} : (struct merge_path){name, twin};
}

static inline const struct tree_name *merge_name_of(struct merge_path p)
{
	return p.cluster != NULL ? p.cluster : p.backup;
}

static inline const char *merge_key_of(const struct tree_name *name)
{
	return name->parent != NULL ? name->key : "/";
}

/* Whether the other side has the counterpart of this file at the same path. */
static inline bool merge_is_in_place(const struct tree_name *name)
{
	const struct tree_name *twin = merge_name(name)->twin;

	return twin != NULL && twin->file == name->file->counterpart;
}

static inline bool merge_is_key_table(const struct tree_name *name)
{
	return strcmp(name->key, KEY_TABLE_NAME) == 0;
}

/* The backup's changes up to this log index have reached the cluster, before the split or by an earlier merge. */
static inline uint64_t merge_horizon(const struct merge *m)
{
	return m->receipt.upto > m->common ? m->receipt.upto : m->common;
}

static inline bool merge_is_changed(const struct merge *m, const struct tree_file *f)
{
	return f->attr.version > m->common;
}

/* ---- sides.c ---- */

/* Execute `op` on the side `s`. `res` may be NULL; its data is valid until the next call for that side. */
[[nodiscard]] int merge_ask(const struct merge_side *s, const struct fs_op *op,
                            struct fs_result *res);
/* Read all files of the side `s`, as they were at the history point `at` (0: as they are now), into the empty tree
 * `root`. The status reports that `raftctl sync` stores in the cluster are skipped. */
[[nodiscard]] int merge_read_tree(const struct merge_side *s, uint64_t at, struct trees *t,
                                  struct tree_name *root);
[[nodiscard]] int merge_find_point(struct merge_side *s, uint64_t common);
/* Whether the read error `rc` only means that the file, or the requested old version of it, does not exist. */
bool merge_is_unavailable(int rc);
/* Append the NUL-terminated names of the inode's extended attributes to `names`. The attributes that record earlier
 * merges (MERGE_RECEIPT_PREFIX) are skipped. */
[[nodiscard]] int merge_list_xattrs(const struct merge_side *s, uint64_t at, uint64_t ino,
                                    struct buf *names);
struct tree_name *merge_next_name(const struct tree_name *name);
/* Returns false for sockets, files that vanish by themselves, and the merge's temporary files. */
bool merge_is_mergeable(const struct tree_name *name);

/* ---- compare.c ---- */

/* Compare the backup's file `b` with the cluster's file `c`. Timestamps are ignored. */
int merge_compare(const struct merge *m, const struct tree_file *b, const struct tree_file *c,
                  enum tree_likeness *likeness);

/* The next four functions return 1 for yes, 0 for no or unknown, or a negative error. */

/* Whether the cluster has left the contents and attributes of its file `c` alone since the split. */
[[nodiscard]] int merge_has_old_data(const struct merge *m, const struct tree_file *c);
/* Whether the cluster's file has had the name `c`, in the same directory, since the split. */
[[nodiscard]] int merge_is_old_name(const struct merge *m, const struct tree_name *c);
/* Whether any file had the path of `name` at merge_horizon(). */
[[nodiscard]] int merge_had_path(const struct merge *m, const struct tree_name *name);
/* Whether the history shows that the inode existed before the split. */
[[nodiscard]] int merge_had_inode(const struct merge *m, uint64_t ino);

/* ---- fit.c ---- */

/* Check that the backup and the cluster had the same log up to the index m->common, and store the result in m->fit. If
 * they also share later changes, raise m->common to the last of those. */
void merge_judge_fit(struct merge *m);

/* ---- receipt.c ---- */

/* Set m->receipt. */
[[nodiscard]] int merge_read_receipts(struct merge *m);
/* Whether an earlier merge already handled the backup's log entry `index`. */
bool merge_is_settled(const struct merge *m, uint64_t index);
/* Whether an earlier merge named the path as a conflict, and the cluster's file has not changed since. */
bool merge_is_open_conflict(const struct merge *m, struct merge_path p);
/* Record the paths at which the steps pass through a state that neither side has. Call this before the first step, and
 * merge_remove_pending() after the last one. merge_is_pending() tests what an interrupted merge has recorded. */
[[nodiscard]] int merge_write_pending(const struct merge *m);
[[nodiscard]] int merge_remove_pending(const struct merge *m);
bool merge_is_pending(const struct merge *m, const struct tree_name *name);
bool merge_needs_receipt(const struct merge *m);
/* Record the merge `m` in the cluster. `merged` is the result of merge_decide() after the steps of `m`.
 *
 * The receipt has space for about 6,000 files. If a newer backup changes a file that did not fit, the next merge
 * reports a conflict. */
[[nodiscard]] int merge_write_receipt(const struct merge *m, const struct merge *merged);

/* ---- origins.c ---- */

/* Pair the paths and the files of the two sides, read the ages of the backup's names, and fill struct merge_inode.
 *
 * Without the history, one of the last files that were created before the split can count as new. That happens if the
 * backup's side both wrote and renamed it. */
[[nodiscard]] int merge_find_origins(struct merge *m);

/* ---- removals.c ---- */

/* Set `is_removed` and `is_successor` in the backup's names. All inodes of the backup up to `last_old`
 * existed at merge_horizon(). */
[[nodiscard]] int merge_find_removals(const struct merge *m, uint64_t last_old);

/* ---- choose.c ---- */

/* Give each path a verdict, without regard to other paths. Sets `likeness` in the backup's files.
 *
 * Changes of both sides are no conflict if they have the same result. A file that an editor replaced counts as the same
 * file. A path counts as touched if the cluster created and removed a file there, but not if that was a directory.
 * Without the history, a chmod or chown of a directory is a conflict if the cluster added or removed a name in that
 * directory. */
[[nodiscard]] int merge_choose(struct merge *m);
void merge_set_verdict(const struct tree_name *name, enum merge_verdict verdict);
/* Whether the backup's name `b` is a directory that exists only for the files in it. Its removal is no change. */
bool merge_is_made_on_demand(const struct merge *m, const struct tree_name *b);

/* ---- wholes.c ---- */

[[nodiscard]] int merge_find_wholes(const struct merge *m); /* sets merge_name.is_whole */

/* ---- reconcile.c ---- */

/* Turn MERGE_TAKE into MERGE_CONFLICT where a path belongs to another one that keeps the cluster's state. Fills
 * m->conflicts, m->kept and m->open_dirs.
 *
 * Two further cases are conflicts, because they could expose a private file:
 * - The backup's side changed a file in a private directory, and the cluster moved the file out of that directory.
 * - The backup's side moved a file out of a directory that the cluster made private. */
[[nodiscard]] int merge_reconcile(struct merge *m);

/* ---- protections.c ---- */

void merge_compare_access(struct merge *m);

/* ---- destroyed.c ---- */

[[nodiscard]] int merge_find_destroyed(struct merge *m);

/* ---- copy.c ---- */

/* Copy a file from the backup to the cluster, by creating or updating it there. `name` is the file's name in the merged
 * tree (m->trees.wanted). In the cluster, the parent directory must already be at its final path. */
[[nodiscard]] int merge_copy_file(const struct merge *m, const struct tree_name *name);
/* Copy the attributes of `f` from the backup to the cluster. `f` is a file of the merged tree (m->trees.wanted). */
[[nodiscard]] int merge_copy_attributes(const struct merge *m, const struct tree_file *f);

#endif
