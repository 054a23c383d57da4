/* After a split brain, applies the changes made on one side (the *backup*) to the other side (the *cluster*).
 *
 * Both sides have the same log up to the index merge.common. A file's version is the log index of its last change,
 * including a rename. So a version above merge.common proves that a side changed the file after the split.
 *
 * After a takeover or recovery, the two sides assign inode numbers from different ranges. So an inode number that
 * exists on both sides means the same file.
 *
 * Each path gets the backup's state if only the backup's side touched it. If both sides touched it and it differs, it is
 * a conflict, and keeps the cluster's state. Any change counts: a write, a chmod, a link, a removal, and a rename of the
 * file or of a directory above it. Paths that belong together come from one side.
 *
 * A merge has these stages (run.c):
 *
 *   merge_plan()     merge_decide() reads both trees (sides.c, decide.c), checks that they have a common origin (fit.c),
 *                    pairs their files (origins.c, removals.c), judges each path (choose.c, compare.c), holds back what
 *                    belongs to a conflict (wholes.c, reconcile.c), and compares the access rules (protections.c) and
 *                    the erased files (destroyed.c). Then the user sees the risks (plan/plan.h).
 *   merge_execute()  revokes certificates, locks the files, and decides once more. merge_apply() changes the cluster
 *                    (apply.c, copy.c), and a receipt records that (receipt.c).
 *   merge_finish()   notifies the leader.
 *
 * The functions with a struct merge return the errors of cluster_wait(). */
#ifndef RFS_MERGE_MERGE_H
#define RFS_MERGE_MERGE_H

#include "../plan/plan.h"
#include "../roster/roster.h"

struct store;

struct merge_side {
	struct cluster *cluster; /* the backup gets only reads */
	struct roster roster;    /* borrowed; may be empty */

	/* If not NULL, changes of files go through plan_change(). */
	struct plan *plan;

	/* Set by merge_decide(): */
	uint64_t index; /* the index of the last log entry that this side has applied */
	/* The index of this side's newest history point at or before the last log entry that both sides share (`common`
	 * in struct merge). 0 if there is no such point. */
	uint64_t point;
	int64_t point_ns;
	/* The history point `point` shows the files exactly as they were at the split. */
	bool has_base;
	struct access_table *access;
	uint64_t access_hash; /* hash of the access rules and groups, as in struct split_epoch */
};

/* Whether the backup and the cluster have the same log up to merge.common, where they are assumed to have split. */
enum merge_fit {
	MERGE_FITS,
	MERGE_ENDS_EARLY,  /* the backup's log ends before merge.common */
	MERGE_CONTRADICTS, /* the two sides already differed at merge.common */
	MERGE_UNRELATED,   /* nothing shows that the sides were ever one cluster */
};

enum merge_access_kind {
	/* merge_apply() revokes no certificates. Its caller must do that first. */
	MERGE_REVOKE_CERT,
	MERGE_LEAVE_GROUP,
	MERGE_LIMIT_RULE,
	MERGE_LIMIT_HISTORY,

	/* The merge only reports the following kinds of difference to the user, and does not apply them. */

	/* Only the cluster has this certificate. Either it was issued after the split, or the backup's side revoked
	 * it. */
	MERGE_DOUBTFUL_CERT,
	MERGE_EXTRA_CERT,
	MERGE_EXTRA_MEMBER,
	MERGE_EXTRA_RULE,
};

/* A difference between the backup and the cluster in a certificate, a group, an access rule or a history mode. */
struct merge_access {
	enum merge_access_kind kind;
	uint64_t subject;
	struct fs_str name, group;
	const struct tree_name *dir; /* a directory of merge.trees.wanted */
	/* An enum past_mode if `kind` is MERGE_LIMIT_HISTORY; an enum access_level for an access rule. */
	uint32_t level;
};

/* A file of the cluster that corresponded to a file of the backup at the end of an earlier merge. */
struct merge_copy {
	uint64_t backup_ino, backup_version;
	uint64_t cluster_ino, cluster_version; /* version 0: the two files differed */
	bool is_inherited; /* the present backup's log has the entry backup_version too */
};

/* What the cluster has recorded about earlier merges of backups that share changes with this one. They covered the
 * backup's log entries from after + 1 to `upto`. `at` is the cluster's log index when the last one finished. */
struct merge_receipt {
	uint64_t after, upto, at;
	struct merge_copy *copies;
	size_t n_copies, cap_copies;
	struct buf conflicts, pending; /* sorted hashes of paths, 8 bytes each */
	bool is_interrupted; /* a later merge has begun, and has neither finished nor been undone */
};

/* The caller sets the fields up to and including `keeps_access`, and zeroes the rest. */
struct merge {
	struct merge_side backup, cluster;
	struct store *store; /* the data of the backup; borrowed */
	/* The last log index that the backup and the cluster share. merge_decide() raises this index if both sides have
	 * the same change at a later index. */
	uint64_t common;
	/* From the backup: the log index of its last restore or recovery (store_epoch()), and of its last request to
	 * erase old values from the disks (store_scrub_wanted()). */
	uint64_t epoch, scrub_index;
	bool is_forced; /* if `fit` is not MERGE_FITS, merge anyway, and match the files by path */
	bool keeps_access; /* do not compare or change certificates, groups and access rules */

	enum merge_fit fit;
	bool knows_common; /* the caller has set `common`; it is 0 after a rollback */
	/* The two sides assigned the same inode number to different files. */
	bool has_reused_inodes;
	/* The files of both sides: sides.present is the cluster's tree, and sides.wanted is the backup's tree. */
	struct trees sides;
	/* The plan of the merge: trees.present is the cluster's current tree, trees.wanted is the tree after the merge,
	 * and trees.steps turn the first into the second. */
	struct trees trees;
	struct text_list conflicts; /* the paths of the conflicting files, sorted */
	struct text_list destroyed,
	        forgotten; /* paths erased on the backup's side by `destroy` and `history forget` */
	/* The conflicts in which the backup's side removed the file. */
	struct text_list kept;
	/* Directories that both sides changed, and whose permissions admit more users in the cluster than in the
	 * backup. The merge copies nothing into these directories, because that could expose private files. Each entry
	 * is a text such as "/dir (mode 0700, owner 0:0)", with the mode and owner from the backup. */
	struct text_list open_dirs;
	struct merge_access *access;
	size_t n_access, cap_access;
	struct merge_receipt receipt;
	const char *failed_key; /* the path on which merge_apply() failed; may be NULL */
};

/* Read the backup and the cluster, and list the steps of the merge and its conflicts. If m->fit is not MERGE_FITS, the
 * lists stay empty unless `is_forced` is set. Returns -EAGAIN if concurrent renames of directories disturbed every
 * attempt to read the cluster's tree. */
[[nodiscard]] int merge_decide(struct merge *m);
/* Whether two results of merge_decide() have the same steps, on the same versions of the same files. */
bool merge_has_same_steps(const struct merge *a, const struct merge *b);
/* Restrict the cluster's groups and access rules where the backup's are stricter, and change the cluster's files as
 * merge_decide() planned. Stops at the first failure. To plan the remaining steps, call merge_decide() again. Returns
 * RFS_EPRECONDITION if the file m->failed_key has changed since merge_decide() read it. */
[[nodiscard]] int merge_apply(struct merge *m);
/* Like merge_apply(), but changes no files. It only restricts the cluster's groups and access rules where the backup's
 * are stricter. Rules for directories that do not exist in the cluster yet are skipped. */
[[nodiscard]] int merge_apply_access_only(struct merge *m);
void merge_free(struct merge *m);

/* A whole merge. The caller sets `input`, and the cluster and the user of `plan`. It frees `merge`, `plan` and the
 * failures. */
struct merge_run {
	struct merge input; /* `merge` before merge_decide(), kept to plan the merge again */
	struct merge merge;
	struct plan plan;
	bool lacks_roster; /* the cluster's list of certificates is unavailable */
	/* Why merge_execute() has changed no file. It still restricts the access rules, which may set `failure` too. */
	struct failure obstacle;
	bool is_blocked; /* the obstacle are the files with plan_file.is_blocked */
	struct failure failure;
};

/* Both return 0, or the code of r->failure or r->obstacle. */
[[nodiscard]] int merge_plan(struct merge_run *r);
[[nodiscard]] int merge_execute(struct merge_run *r);
/* Notify the leader that the backup was merged up to `newest`, so that the leader can close the split (roster/split.h)
 * from which the backup came. Does nothing unless every change in the backup is in the cluster or is a conflict. */
void merge_finish(const struct merge_run *r, struct raft_pos newest);

static inline bool merge_is_carried_over(const struct merge_access *a)
{
	return a->kind < MERGE_DOUBTFUL_CERT;
}

#endif
