/* Warns about the risks of `deploy`, `import`, `undo` and `revert`. A *plan* lists the existing files that the steps of
 * a comparison (trees.h) will change. risks.c decides, without I/O, which of them are locked, and whose contents the
 * history will not keep. The other files fetch the facts, print the risks, and ask the user before anything changes.
 *
 * A script gets the same warnings as a terminal, on standard error and in the JSON, but is not asked.
 *
 * This is the shared header of all files in the folder. */
#ifndef RFS_PLAN_PLAN_H
#define RFS_PLAN_PLAN_H

#include "../raftctl/core/output.h"
#include "../cluster/lock_list.h"
#include "trees.h"

#define PLAN_LINES_MAX 20u /* the maximum lines in a printed list, except with --dry-run */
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
};

static inline bool plan_is_guarded(const struct plan_file *f)
{
	return (f->effects & (PLAN_OVERWRITES | PLAN_CHANGES_DATABASE)) != 0;
}

/* The existing files that a command will change, and the warnings about them. Initialize it with `ctl`, and zeros
 * elsewhere. */
struct plan {
	struct ctl *ctl;
	/* Wait for an answer even from a script, if the script has a terminal. This is for commands that have prompted
	 * in every release (confirm.h). */
	bool asks_scripts;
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
	/* Returns whether `lock` is held on behalf of this command, so that it does not block the command. If NULL, all
	 * locks are treated as belonging to other programs. */
	bool (*is_own_lock)(struct ctl *ctl, const struct fs_lock *lock);

	struct plan_file *files;
	size_t n, cap;
	/* The number of existing file names, and how many of them the command removes. Directories are not counted. */
	uint64_t n_present, n_removed;
	/* plan_lock() has requested locks for files among the first `n_guarded` entries of `files`. */
	size_t n_guarded;
	json_t *locked, *warnings; /* JSON arrays for the output; NULL while they are empty */
	bool must_ask;
	/* Set if the contents of some file will certainly be lost, because the file is too large for the history, or
	 * the history does not keep contents in its directory. */
	bool has_sure_loss;
};

/* ---- plan.c ---- */

/* Print a warning that is specific to the calling command. plan_confirm() will then ask the user. */
void plan_warn(struct plan *plan, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

struct plan_count {
	char text[64];
};

/* Returns how many files the plan removes, as text: "2 of the 3 files", "all 3 files" or "the only file". The plan must
 * remove at least one file. */
struct plan_count plan_count_removals(const struct plan *plan);
/* Warn if the plan removes more than half of the files in `dir`. The user probably gave the wrong directory or time. */
void plan_warn_of_removals(struct plan *plan, const char *dir);
/* Find and print the files whose old contents will be lost, and those that are locked. Returns an exit code. */
int plan_show(struct plan *plan);
/* Whether the command has --yes, --force or --dry-run. */
bool plan_is_decided(const struct plan *plan);
/* Whether the user can be asked for confirmation: there is a terminal, and none of --yes, --force and --dry-run is
 * given. */
bool plan_can_ask(const struct plan *plan);
/* Decide whether the command may continue, and return an exit code. With --yes, --force or --dry-run, it always may.
 * Otherwise, if a warning was printed, an interactive user is asked, and a script continues. With `needs_force`, a
 * script is asked too, and fails if it has no terminal. */
int plan_confirm(const struct plan *plan, bool needs_force);
/* Add the arrays "lost", "locked" and "warnings" to the command's JSON output `o`. */
void plan_put_json(const struct plan *plan, json_t *o);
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
int plan_find_losses(struct plan *plan);

/* ---- databases.c ---- */

/* Set PLAN_CHANGES_DATABASE in all existing files of the SQLite databases that plan->database_steps change. Files that
 * are not in the plan yet are appended to it. Errors: those of cluster_wait(). */
int plan_find_databases(struct plan *plan);

/* ---- locks.c; errors are those of cluster_wait() ---- */

/* Set `is_locked` and `is_blocked` in all files of the plan, according to the cluster's current locks. */
int plan_find_locks(struct plan *plan);
/* Try once to lock the files for which plan_is_guarded() is true, so that other programs cannot get an exclusive lock
 * on them. The locks last until plan_unlock(), or until the session ends. Returns -EAGAIN if some files have
 * `is_blocked` set; no locks are held in that case. */
int plan_lock(struct plan *plan);
/* Fence `op`: make it fail with -ESTALE if `session`, in which plan_lock() took the locks, has ended. */
void plan_fence(const struct plan *plan, uint64_t session, struct fs_op *op);
void plan_unlock(struct plan *plan);

/* ---- own_locks.c ---- */

/* A callback for plan.is_own_lock. Returns whether raftctl's caller holds `lock` on behalf of raftctl, as in `flock
 * FILE raftctl undo FILE`. */
bool plan_is_lock_of_caller(struct ctl *ctl, const struct fs_lock *lock);

/* ---- share.c ---- */

/* The history may use `limit` bytes in total. Estimate how many of them are available for old versions of the plan's
 * files, given what other directories use. The plan must have at least one file. */
uint64_t plan_estimate_share(const struct plan *plan, uint64_t limit);

#endif
