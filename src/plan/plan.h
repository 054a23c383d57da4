/* The planner, which `deploy`, `import`, `merge`, `undo` and `revert` share. It finds the steps that turn one tree of
 * files into another, and what these steps put at risk. A *plan* lists the existing files that the steps will change.
 *
 * A procedure goes through these stages:
 *
 *   trees_*()           trees.c, steps.c       compare two trees, and list the steps (trees.h)
 *   plan_take_steps()   risks.c                list the files that the steps change
 *   plan_review()       losses.c, share.c      find the contents that the history will not keep
 *                       locks.c, databases.c   find the files that other programs have locked
 *   plan_confirm()      plan.c                 ask the user
 *   plan_lock()         locks.c, own_locks.c   keep other programs from locking the files
 *   plan_change()       locks.c                send each change, fenced by these locks
 *   plan_unlock()
 *
 * The risks are data in struct plan_file. The callbacks of struct plan_user show them, and ask. trees.c, steps.c and
 * risks.c do no I/O. */
#ifndef RFS_PLAN_PLAN_H
#define RFS_PLAN_PLAN_H

#include "../base/dialog.h"
#include "../base/progress.h"
#include "../model/text_list.h"
#include "../cluster/lock_list.h"
#include "trees.h"

#define PLAN_LINES_MAX    20u /* the maximum lines in a printed list, except with --dry-run */
#define PLAN_LOCK_WAIT_MS 3000u
#define PLAN_UNMERGED_LOG                                                                          \
	"contains transactions that would corrupt the restored database. To checkpoint them, "     \
	"stop the programs that use the database, then open and close it once"

/* What the command will do to an existing file. The values are bits that can be combined. */
enum plan_effect {
	PLAN_ENDS_CONTENTS = 1,
	/* The file is removed, or is replaced by another file with the same name. A lock on the old file no longer
	 * protects that name. */
	PLAN_TAKES_NAME = 2,
	PLAN_OVERWRITES = 4, /* new contents are written to the same inode */
	/* The file belongs to an SQLite database, and the command changes at least one file of that database, not
	 * necessarily this one. */
	PLAN_CHANGES_DATABASE = 8,
};

/* What plan_review() has found that the user must know about a file's locks. */
enum plan_hazard { PLAN_HAZARD_NONE, PLAN_HAZARD_LOCK, PLAN_HAZARD_UNMERGED_LOG };

struct plan_file {
	/* The step that changes the file. Valid as long as the trees exist. NULL if the file is listed only because it
	 * belongs to a changed database (databases.c). */
	const struct tree_step *step;
	char *key;
	uint64_t ino, size;
	unsigned effects;
	bool vanishes;
	/* Why the file's old contents will not be recoverable from the history, or NULL if they will be. */
	const char *loss;
	/* The old contents may survive although `loss` is set, because the history has space for some of the files that
	 * the command changes. */
	bool may_stay;
	bool is_locked; /* warn the user that the file is locked */
	/* The command must not change this file now: it needs to lock the file (plan_is_guarded()), but another program
	 * holds an exclusive lock. Also set if `is_unmerged_log` is set. */
	bool is_blocked;
	/* The file belongs to an SQLite database in WAL mode, so every byte-range lock on it is treated as
	 * exclusive. */
	bool is_in_wal_mode;
	/* This is a non-empty -wal file. SQLite would apply its transactions to the restored database, so the file
	 * blocks the command just as a lock does. */
	bool is_unmerged_log;
	enum plan_hazard hazard; /* plan_lock() updates the four flags above, but not this */
};

static inline bool plan_is_guarded(const struct plan_file *f)
{
	return (f->effects & (PLAN_OVERWRITES | PLAN_CHANGES_DATABASE)) != 0;
}

/* The most files that one command locks. A session can hold 65,536 locks, and each file needs two. For any further
 * files, the command only checks the cluster's list of locks. */
#define PLAN_GUARDED_MAX 32000u

struct plan;

/* The user who has started a procedure. Every pointer but `command` may be NULL; the user then agrees to everything. */
struct plan_user {
	const char *command; /* names the procedure in messages, such as "undo" */
	const struct dialog *dialog;
	struct progress *progress;
	bool is_dry;                                      /* nothing will be changed */
	bool can_ask;                                     /* `confirm` may wait for an answer */
	void (*show)(void *ctx, const struct plan *plan); /* the losses and hazards of the files */
	/* Returns 0 if the procedure may continue. Otherwise sets `f`. */
	int (*confirm)(void *ctx, const struct plan *plan, struct failure *f);
	void *ctx;
	/* Returns whether `lock` is held on behalf of this user, so that it does not block the procedure. */
	bool (*is_own_lock)(struct cluster *cluster, const struct fs_lock *lock);
};

/* The existing files that a command will change, and the warnings about them. Initialize it with `cluster` and `user`,
 * and zeros elsewhere. */
struct plan {
	struct cluster *cluster;
	struct plan_user user;
	/* The command has read its data from standard input, so the user's answer must be read from /dev/tty. */
	bool has_used_stdin;
	/* The command makes a snapshot before its first change, so the old contents are kept even if the history is
	 * short of space. */
	bool has_snapshot;
	/* Set this for a command such as `undo` that succeeds even when the nodes' disks are full. On full disks, the
	 * history cannot keep the old contents. So with this flag, the free space is checked even if the files are
	 * small. */
	bool needs_no_room;
	/* The command waits for other programs' locks by calling plan_lock(), or would do so without --dry-run. */
	bool waits_for_locks;
	/* If not NULL, plan_lock() locks all files of each SQLite database that these steps change. */
	const struct trees *database_steps;

	struct plan_file *files;
	size_t n, cap;
	/* The number of existing file names, and how many of them the command removes. Directories are not counted. */
	uint64_t n_present, n_removed;
	/* plan_lock() has requested locks for files among the first `n_guarded` entries of `files`. */
	size_t n_guarded;
	uint64_t session; /* the session that holds these locks */
	uint64_t index;   /* the log index of the last successful plan_change(); 0: none */
	struct text_list warnings;
	bool must_ask; /* there is a warning, a loss or a lock */
};

/* ---- plan.c ---- */

/* Record a warning that is specific to the calling procedure, and pass it to the dialog at once. */
void plan_warn(struct plan *plan, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

struct plan_count {
	char text[64];
};

/* Returns how many files the plan removes, as text: "2 of the 3 files", "all 3 files" or "the only file". The plan must
 * remove at least one file. */
struct plan_count plan_count_removals(const struct plan *plan);
/* Warn if the plan removes more than half of the files in `dir`. The user probably gave the wrong directory or time. */
void plan_warn_of_removals(struct plan *plan, const char *dir);
/* Set `loss` and `hazard` in all files, and show them to the user. After a failure, shows what was found so far. */
[[nodiscard]] int plan_review(struct plan *plan, struct failure *f);
[[nodiscard]] int plan_confirm(const struct plan *plan, struct failure *f);
void plan_free(struct plan *plan);

/* ---- risks.c ---- */

/* List the files that the steps of `t` change, in the order of the steps. */
void plan_take_steps(struct plan *plan, const struct trees *t);
/* Set `loss` in the files whose contents the history will not keep, regardless of its free space. `mode` is the
 * cluster's default history mode. Returns the total size of the other contents that the command overwrites or removes,
 * which the history has to store. */
uint64_t plan_judge_losses(struct plan *plan, const struct access_table *t, enum past_mode mode);
/* Update `is_locked` and `is_blocked` in `f` for one lock on that file. `is_own` says that the lock is held on behalf
 * of this command. */
void plan_judge_lock(struct plan_file *f, const struct fs_lock *lock, bool is_own);
/* Returns what the history keeps for `path`: contents, only metadata, or nothing. `mode` is the cluster's default,
 * which the directories in `t` may override. */
enum past_mode plan_history_mode(const struct access_table *t, enum past_mode mode,
                                 struct fs_str path);

/* ---- losses.c ---- */

/* Find the files of the plan whose old contents will be lost. Sets their `loss` fields, and plan->has_sure_loss.
 * Errors: those of cluster_wait(). */
[[nodiscard]] int plan_find_losses(struct plan *plan);

/* ---- databases.c ---- */

/* Set PLAN_CHANGES_DATABASE in all existing files of the SQLite databases that plan->database_steps change. Files that
 * are not in the plan yet are appended to it. Errors: those of cluster_wait(). */
[[nodiscard]] int plan_find_databases(struct plan *plan);

/* ---- locks.c; errors are those of cluster_wait() ---- */

/* Set `is_locked` and `is_blocked` in all files of the plan, according to the cluster's current locks. */
[[nodiscard]] int plan_find_locks(struct plan *plan);
/* Lock the files for which plan_is_guarded() is true, so that other programs cannot get an exclusive lock on them. The
 * locks last until plan_unlock(), or until the session ends. Returns -EAGAIN if some files still have `is_blocked` set
 * after `wait_ms` or an interruption; no locks are held in that case. */
[[nodiscard]] int plan_lock(struct plan *plan, uint64_t wait_ms);
/* Like cluster_ask() for a change of files. It fails with -ESTALE if the session that held the locks has ended. */
[[nodiscard]] int plan_change(struct plan *plan, struct fs_op op, struct fs_result *result);
void plan_unlock(struct plan *plan);

/* ---- own_locks.c ---- */

/* A callback for plan_user.is_own_lock. Returns whether raftctl's caller holds `lock` on behalf of raftctl, as in
 * `flock FILE raftctl undo FILE`. */
bool plan_is_lock_of_caller(struct cluster *cluster, const struct fs_lock *lock);

/* ---- share.c ---- */

/* The history may use `limit` bytes in total. Estimate how many of them are available for old versions of the plan's
 * files, given what other directories use. The plan must have at least one file. */
uint64_t plan_estimate_share(const struct plan *plan, uint64_t limit);

#endif
