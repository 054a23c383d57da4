/* The shared header of the stages that `raftctl undo` and `raftctl revert` both run.
 *
 * Both commands read a part of the file tree twice: the *old* tree from the history, and the *present* one
 * (undo_trees.c). Then they pair the files of the two trees (undo_match.c), list the steps that turn the present tree
 * into the old one (undo_plan.c), check them (undo_check.c), and send them (undo_run.c). The stages before undo_run.c
 * only read and need no client, so the simulator runs them through ctl.read_local.
 *
 * A function that fails prints the error, and sets undo.status. Later ones then send no request, so a caller checks the
 * status only before it prints or changes something. */
#ifndef RFS_RAFTCTL_PAST_UNDO_H
#define RFS_RAFTCTL_PAST_UNDO_H

#include "../../base/hash.h"
#include "../../base/progress.h"
#include "../../model/restore.h"
#include "../core/confirm.h"
#include "../keys/list_dir.h"
#include "../keys/own_rights.h"
#include "../plan/plan.h"
#include "found.h"

#define UNDO_NOTHING_DONE "Nothing was changed"

/* An inode in the old or in the present tree. */
struct undo_file {
	struct fs_attr attr;
	/* The names of the inode in this tree. It may have further hard links outside. */
	struct undo_name *names;
	uint32_t n_names;
	/* The paired file in the other tree, or NULL. The undo turns the present file of a pair into the old one. */
	struct undo_file *counterpart;
	/* The history point from which the file was read, or PAST_NOW. The members from `verdict` to `source` are only
	 * for files of the old tree. */
	uint64_t point;
	/* How the paired present file differs from this one, as the nodes report. */
	struct restore_verdict verdict;
	/* The inode still exists unchanged, but only under names outside the compared tree. So a hard link can restore
	 * it. */
	bool is_alive;
	/* If not NULL, somebody has removed this key after the change that is being undone. The file must then not be
	 * brought back. */
	const char *lost_key;
	/* The first name under which the plan restores the file. Its other names become hard links to that one. */
	const struct undo_name *source;
	/* The log index of the last known change of this file. The nodes refuse a step if the file has changed later,
	 * which protects the changes of other clients. For a file of the old tree, the check applies to its restored
	 * inode. */
	uint64_t version;
	struct undo_file *next; /* the next one in the list undo.files */
	UT_hash_handle hh;
};

struct undo_name {
	struct undo_name *parent, *children, *next_name;
	struct undo_file *file;
	struct undo_name *match; /* the corresponding name in the other tree, or NULL */
	/* For a directory: the area within which its files can be renamed and hard-linked. A quota, for example, begins
	 * a new area (undo.borders). The value is 1 + the index of the nearest such border at or above the directory,
	 * or 0 if there is none. */
	size_t region;
	/* A *frame* is a directory that is in the tree only because compared names lie below it. Its own attributes are
	 * not restored. */
	bool is_frame;
	bool is_listed;  /* `children` has all names of this directory */
	bool is_touched; /* the plan changes a name in this directory */
	/* For a name in the old tree: its file cannot be restored, so the present file with this name stays. */
	bool is_skipped;

	/* The members from here to then_ino are for names in the present tree. */

	/* The file has changed again after the change that is being undone, so the undo must not touch it. */
	bool is_changed;
	/* Only for `undo --job`: the job has renamed this file, and an earlier undo has already renamed it back. */
	bool is_moved_back;
	/* The steps planned so far have given the file its old name, or have removed it. */
	bool is_placed;
	/* If not 0, the plan has moved the file out of the way, to a temporary name that ends with this number. */
	unsigned aside;
	/* The history point just after the change that is being undone, and the inode that had this name at that point.
	 * Unless then_ino is 0, the nodes compare that version with `file`. If the two are equal, later changes have
	 * canceled each other out, and do not prevent the undo. */
	uint64_t then_point, then_ino;
	UT_hash_handle hh;
	char text[];
};

struct undo_tree {
	struct undo_name *root;
	struct undo_file *by_ino;
};

struct undo_step {
	enum restore_kind kind;
	char *key, *from; /* `from` is the source of a rename or link, or NULL */
	/* The name that the step acts on. It belongs to the present tree if the file exists now, and otherwise to the
	 * old tree. */
	struct undo_name *name;
	struct undo_file *old; /* the version to restore, or NULL if the step needs none */
	/* The step counts against RESTORE_LINKS_MAX, the limit for hard links in one operation. */
	bool is_link;
	/* The text output omits this step, because it follows from another one, such as the removal of its
	 * directory. */
	bool is_implied;
	/* For RESTORE_UPDATE: replace the file by a new inode, instead of overwriting it. */
	bool replaces;
	/* The step destroys present contents that the history will not keep. */
	bool loses_contents;
};

struct undo {
	struct ctl *ctl;
	int status; /* the exit code of the first failure */
	/* The command line that the user must type to continue after an interruption. undo_end() frees it. */
	char *again;
	/* The number in `raftctl log` of the command that is being undone, or 0 for a revert. */
	uint64_t number;
	/* The host, user and program of the command that is being undone. undo_end() frees it. */
	char *who;
	/* The directory that `raftctl revert` restores. NULL for an undo, and for the revert of a single file. */
	const char *reverted_dir;
	uint32_t version; /* the cluster's protocol version */
	bool touches;     /* the option --touch is given */
	/* The undo has failed because of other commands' changes, so `raftctl revert` is suggested instead. */
	bool needs_revert;
	/* If not NULL, undo_run() prints the steps on standard error after the warnings, and calls this instead of
	 * plan_confirm(). It returns CTL_DONE to go on. */
	int (*ask)(struct undo *u);
	struct plan plan;
	struct own_rights rights;
	struct past_status history;
	/* The directories that no rename or hard link can enter or leave: .raft/keys, and those with a quota or with
	 * their own access rules. */
	struct ctl_dir borders;
	struct undo_tree old, now;
	struct undo_file *files;
	uint64_t n_listed;
	struct progress progress;

	struct undo_step *steps;
	size_t n_steps, cap_steps;
	struct undo_skip {
		char *key;
		/* Why the key is not restored: RFS_ENOTKEPT or RFS_EDESTROYED. 0 means that its file belongs to a
		 * session or has a time to live. */
		int why;
	} * skips;
	size_t n_skips, cap_skips;
};

/* ---- undo_trees.c ---- */

/* Read the history's status, the access rights and u->borders, and create the roots of the old and the present tree.
 * Returns an exit code. Call undo_end() in any case. */
int undo_begin(struct undo *u, struct ctl *ctl);
void undo_end(struct undo *u);
/* Add `key` as it was at the history point `point` to the old tree, or with PAST_NOW to the present tree. The
 * directories above it are added with is_frame set. Returns NULL if there is no such key.
 *
 * If the caller has the key's attributes, it can pass them in `known` to save a request. known->ino 0 means that the
 * key does not exist. */
struct undo_name *undo_add_key(struct undo *u, const char *key, uint64_t point,
                               const struct fs_attr *known);
/* Call undo_add_key() for each etcd key in .raft/keys that is `key` or below it. Returns their number. */
size_t undo_add_table_keys(struct undo *u, const char *key, uint64_t point);
/* Read the directory `dir` from the cluster, and add its names to its tree. */
void undo_list_dir(struct undo *u, struct undo_name *dir);
/* List the directory `ino` as it was at the history point `point`. Returns 0 or -errno. */
int undo_list_at(struct undo *u, uint64_t point, uint64_t ino, struct ctl_dir *list);
/* Call undo_list_dir() for all directories at and below `name`. An old directory is skipped if it is paired with a
 * present directory that was not read. */
void undo_list_tree(struct undo *u, struct undo_name *name);
/* Print why reading `name` has failed, and set u->status. */
void undo_fail(struct undo *u, const struct undo_name *name, int code);

struct undo_file *undo_find_file(const struct undo_tree *t, uint64_t ino);
/* Returns the child `text` of `dir`, or NULL. `dir` may be NULL. */
struct undo_name *undo_find_name(const struct undo_name *dir, const char *text);
/* Returns the path of `name` in the tree that it belongs to. The caller frees it. */
char *undo_path(const struct undo_name *name);
void undo_skip(struct undo *u, const struct undo_name *name, int why);

static inline bool undo_is_dir(const struct undo_name *name)
{
	return S_ISDIR(name->file->attr.mode);
}

static inline bool undo_vanishes(const struct undo_file *f)
{
	return f->attr.owner != 0 || f->attr.ttl_s != 0;
}

/* NOLINTBEGIN(bugprone-macro-parentheses): `child` is declared here */
#define UNDO_EACH_CHILD(child, dir)                                                                \
	for (struct undo_name *child = (dir)->children; (child) != NULL; (child) = (child)->hh.next)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- undo_match.c, undo_plan.c, undo_check.c and undo_run.c ---- */

void undo_match(struct undo *u);
void undo_plan(struct undo *u);
void undo_put_step(struct buf *b, const struct undo_step *step);
/* Pair the files of the two trees, plan the steps, and check them. Returns an exit code, which is that of an earlier
 * failure if there was one. */
int undo_prepare(struct undo *u);
/* Print that `key` cannot be restored because somebody has changed it meanwhile. Returns the exit code. */
int undo_fail_changed(struct undo *u, const char *key);
/* Plan and execute the undo or revert: call undo_prepare(), let the user confirm the plan with plan_confirm(), send the
 * steps, and print the result. Uses the options in UNDO_OPTIONS. `point` is the restored history point, which --json
 * prints. Returns an exit code. If u->status already has a failure, returns that. */
int undo_run(struct undo *u, uint64_t point);

/* clang-format off */
#define UNDO_OPTIONS                                                                               \
	{"dry-run", NULL, "only show what would change"},                                          \
	{"touch", NULL, "give the restored files the present time as their mtime"},                \
	CTL_OPTION_YES,                                                                            \
	{"force", NULL, "do not ask before a change that is not atomic or loses contents"},        \
	{"skip-missing", NULL, "leave out files whose old contents are not in the history"}
/* clang-format on */

#endif
