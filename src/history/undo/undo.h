/* Declarations shared by `raftctl undo` and `raftctl revert`. Both commands run these stages:
 *   1. undo_trees.c reads two versions of the affected files: the current one (the *present* tree), and the earlier
 *      one from the history (the *old* tree, which plan/trees.h calls the wanted tree).
 *   2. undo_match.c asks the nodes to compare the two trees' files, and lists the steps that restore the old tree.
 *   3. undo_check.c checks the steps.
 *   4. undo_run.c sends the steps to the cluster.
 * Stages 1 to 3 only read, so the simulator can run them without a client, through ctl.read_local.
 *
 * A function that fails prints the error, and sets undo.status. Functions called after that send no requests, so a
 * caller needs to check the status only before it prints or changes something. */
#ifndef RFS_HISTORY_UNDO_UNDO_H
#define RFS_HISTORY_UNDO_UNDO_H

#include "../../base/progress.h"
#include "../../raftctl/core/confirm.h"
#include "../../cluster/dirs.h"
#include "../../cluster/own_rights.h"
#include "../../plan/plan.h"
#include "../reading/found.h"

#define UNDO_NOTHING_DONE "Nothing was changed"
#define UNDO_SCRATCH      1 /* for undo_skip(): the name is that of an editor's swap or lock file */

/* The data that undo and revert attach to each file of the trees, in tree_file.own. */
struct undo_file {
	uint64_t point; /* the history point from which the file was read, or PAST_NOW */
	/* How many bytes this file adds to a restore request, which may have at most RESTORE_BYTES_MAX bytes. */
	uint32_t bytes;
	/* Set to the file's path if the file was removed after the command that is being undone; otherwise NULL. The
	 * undo then fails with a conflict instead of recreating the file. */
	const char *lost_key;
	/* raftctl knows all changes of this file up to this log index. Each request that modifies the file carries the
	 * index, and the nodes refuse the request if the file has changed after it. So the undo cannot overwrite
	 * another client's change. */
	uint64_t version;
};

/* The data that `raftctl undo` and `raftctl revert` attach to each directory entry, in tree_name.own. For entries that
 * were read from the history, only `keeps_names` is used. */
struct undo_name {
	/* The command being undone changed only this directory's own attributes, as chmod does. So the undo does not
	 * list or compare the directory's entries. */
	bool keeps_names;
	/* The file has changed again after the change that is being undone, so the undo must not touch it. */
	bool is_changed;
	/* Only for `undo --job`: the job has renamed this file, and an earlier undo has already renamed it back. */
	bool is_moved_back;
	/* `then_point` is the history point just after the command that is being undone. `then_ino` is the inode that
	 * had this name at that point. Unless `then_ino` is 0, the nodes compare the file at `then_point` with the
	 * current file. If the two are equal, the undo may proceed, even if the file was changed and changed back in
	 * between. */
	uint64_t then_point, then_ino;
};

static inline struct undo_file *undo_file(const struct tree_file *f)
{
	return f->own;
}

static inline struct undo_name *undo_name(const struct tree_name *name)
{
	return name->own;
}

struct undo {
	struct ctl *ctl;
	int status; /* the exit code of the first failure */
	/* The command line that the user must run to continue after an interruption. undo_end() frees it. */
	char *again;
	/* The number under which `raftctl log` lists the command that is being undone; 0 for a revert. */
	uint64_t number;
	/* The host, user and program of the command that is being undone. undo_end() frees it. */
	char *who;
	/* The directory that `raftctl revert` restores. NULL for an undo, and for the revert of a single file. */
	const char *reverted_dir;
	uint32_t version; /* the cluster's protocol version */
	bool touches;     /* the option --touch is given */
	/* The undo failed because of other commands' changes, so `raftctl revert` is suggested instead. */
	bool needs_revert;
	/* An optional replacement for the confirmation prompt of plan_confirm(). undo_run() calls it after printing the
	 * warnings and the planned changes on standard error. It returns CTL_DONE to proceed. */
	int (*ask)(struct undo *u);
	/* The terminal rows that `ask` needs for its menu. The list of planned changes is shortened to leave these rows
	 * free. */
	size_t ask_rows;
	struct plan plan;
	struct own_rights rights;
	struct past_status history;
	/* The directories whose boundary a rename or hard link cannot cross: .raft/keys, and each directory with a
	 * quota or with its own access rules. */
	struct dir_list borders;
	struct trees trees;
	uint64_t n_listed;
	uint64_t compared_bytes; /* the bytes read so far by has_same_contents() */
	struct progress progress;

	struct undo_skip {
		char *key;
		/* Why undo skips this key: RFS_ENOTKEPT, RFS_EDESTROYED, UNDO_SCRATCH, or 0 if the file belongs to a
		 * session or has a time to live. */
		int why;
	} * skips;
	size_t n_skips, cap_skips;
};

/* ---- undo_trees.c ---- */

/* Initialize `u`. Reads from the cluster the history's status, the access rules, and the directories whose boundary a
 * rename cannot cross (u->borders). Creates two trees that have only a root: one for the old files, and one for the
 * current files. Returns an exit code. Call undo_end() even after a failure. */
int undo_begin(struct undo *u, struct ctl *ctl);
void undo_end(struct undo *u);
/* Add `key` to the tree of old files, as the key was at the history point `point`. If `point` is PAST_NOW, add the key
 * to the tree of current files instead. The key's parent directories are added too, with tree_name.is_frame set
 * (plan/trees.h). Returns NULL if there is no such key.
 *
 * If the caller has the key's attributes, it can pass them in `known` to save a request. If known->ino is 0, the key
 * does not exist. */
struct tree_name *undo_add_key(struct undo *u, const char *key, uint64_t point,
                               const struct fs_attr *known);
/* The hidden directory .raft/keys holds the etcd keys that cannot be stored at their own path (model/key_table.h). Call
 * undo_add_key() for each such key that is at or below `key`. Returns the number of these keys. */
size_t undo_add_table_keys(struct undo *u, const char *key, uint64_t point);
/* Read the directory `dir` from the cluster, and add its entries as children of `dir`. */
void undo_list_dir(struct undo *u, struct tree_name *dir);
/* List the directory `ino` as it was at the history point `point`. Returns 0 or -errno. */
int undo_list_at(struct undo *u, uint64_t point, uint64_t ino, struct dir_list *list);
/* Prefetch: send the first request of undo_list_at() without waiting for the reply (core/ahead.h). */
void undo_list_ahead(struct undo *u, uint64_t point, const struct fs_attr *dir);
/* Call undo_list_dir() for all directories at and below `name`. Exception: skip a directory in the old tree if it also
 * exists in the present tree, but has not been listed in the present tree. Its old entries would have no present
 * entries to be compared with. */
void undo_list_tree(struct undo *u, struct tree_name *name);
/* Print why reading `name` failed, and set u->status. */
void undo_fail(struct undo *u, const struct tree_name *name, int code);

void undo_skip(struct undo *u, const char *key, int why);

/* ---- undo_match.c, undo_check.c and undo_run.c ---- */

/* Ask the nodes to compare the old files with the present files. Then list in u->trees the steps that restore the old
 * files. */
void undo_match(struct undo *u);
void undo_put_step(struct buf *b, const struct tree_step *step);
/* Pair each old file with its present file, plan the steps that restore the old files, and check these steps. Returns
 * an exit code. If u->status already records a failure, returns that status. */
int undo_prepare(struct undo *u);
/* Print that `key` cannot be restored because it was changed in the meantime. Returns the exit code. */
int undo_fail_changed(struct undo *u, const char *key);
/* Plan and execute the undo or revert: call undo_prepare(), let the user confirm the plan with plan_confirm(), send the
 * steps, and print the result. Uses the options in UNDO_OPTIONS. `point` is the restored history point, which --json
 * prints. Returns an exit code. If u->status already has a failure, returns that. */
int undo_run(struct undo *u, uint64_t point);

/* clang-format off */
#define UNDO_OPTIONS                                                                               \
	OPTION_FLAG(OPT_DRY_RUN, "only show what would change"),                                          \
	OPTION_FLAG(OPT_TOUCH, "set the mtime of the restored files to the current time"),                \
	CTL_OPTION_YES,                                                                            \
	OPTION_FLAG(OPT_FORCE, "override locks, and allow permanent data loss or a non-atomic restore"), \
	OPTION_FLAG(OPT_SKIP_MISSING, "skip files whose old contents are not in the history")
/* clang-format on */

#endif
