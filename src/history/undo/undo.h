/* The state and the stages of an undo or a revert. ../history.h follows an undo through these stages.
 *
 * The functions that return an int return u->failure.code. After a failure, only the advice and undo_end() may
 * follow. */
#ifndef RFS_HISTORY_UNDO_UNDO_H
#define RFS_HISTORY_UNDO_UNDO_H

#include "../../cluster/dirs.h"
#include "../../cluster/own_rights.h"
#include "../../plan/plan.h"
#include "../reading/gaps.h"

#define UNDO_NOTHING_DONE "Nothing was changed"
#define UNDO_SCRATCH 1 /* for undo_skip.why: the name is that of an editor's swap or lock file */

struct undo_options {
	bool touches;       /* give the restored files the current time as their mtime */
	bool skips_missing; /* restore the rest if the history lacks some changes or contents */
	bool ignores_locks;
	uint64_t lock_wait_ms; /* how long to wait for the locks of other programs */
	/* The command id that the history records for the undo's own changes. */
	uint32_t own_command;
	/* Whether this host runs a process of the job with that name. If NULL, every program counts as running. */
	bool (*is_running)(uint64_t job, const char *program);
};

/* Why an undo or revert has failed. Only the last two reasons can leave changed files behind. */
enum undo_reason {
	UNDO_OTHER,        /* no failure, or only undo.failure describes it */
	UNDO_GAP,          /* the history lacks the version between two commands: see undo.gap */
	UNDO_SHARED,       /* another command changed a file in the middle of the undone changes */
	UNDO_EXPIRED,      /* the history no longer has the first of these changes */
	UNDO_STEP_REFUSED, /* a step would lose a later change, or the access rules forbid it */
	UNDO_MISSING,      /* the history lacks old contents: see undo.skips */
	UNDO_LOCKED,       /* another program blocks a file: see plan_file.is_blocked */
	UNDO_LOCKING_FAILED,
	UNDO_STEP_FAILED, /* undo.n_done steps were done before */
	UNDO_TOUCH_FAILED,
};

struct undo {
	struct cluster *cluster;
	struct undo_options options;
	struct plan plan; /* also has the user, and the log index of the last change */
	struct failure failure;
	enum undo_reason reason;
	/* The undo failed because of other commands' changes, so `raftctl revert` is suggested instead. */
	bool needs_revert;

	/* ---- what to undo; a revert leaves this empty ---- */
	/* The number under which `raftctl log` lists the command that is being undone; 0 for a revert. */
	uint64_t number;
	/* Undo only the changes at or below this key. NULL: undo those of all keys. */
	const char *key;
	bool is_job; /* the caller sets this if it will call undo_widen_to_job() */
	/* If not 0, undo only the changes after this log index. */
	uint64_t cut_index;
	/* If not 0, the log index of a change of the same command that a long pause separates from `part`. */
	uint64_t other_part;
	/* The same process has changed further keys before or after a pause. These changes lie in this period. */
	struct history_span paused;
	/* The undo may leave out changes that the user has asked for, so it needs confirmation even without steps. */
	bool is_partial;
	struct history_spans *spans;
	struct history_found part; /* the changes to undo */
	/* Only if `key` is set: all changes of the command, also those outside `key`. */
	struct history_found all;
	/* Only for a job: the changes made by earlier undos of parts of the job. */
	struct history_found undos;
	/* The command was part of a script or loop that also ran other commands. */
	bool is_of_job;
	/* An example of a key that the command changed but that this undo leaves alone, or NULL. */
	const char *left_key;
	struct history_gap gap;
	enum history_loss loss;
	/* The directories at, above or below `key` whose history is off. The command may have changed them too. */
	struct text_list off_dirs;
	/* The paths at or below `key` whose history is on, but was off at some time since the command began. */
	struct text_list former_off_paths;

	/* ---- the files ---- */
	/* The directory that `raftctl revert` restores. NULL for an undo, and for the revert of a single file. */
	const char *reverted_dir;
	struct own_rights rights;
	struct past_status history;
	/* The directories whose boundary a rename or hard link cannot cross: .raft/keys, and each directory with a
	 * quota or with its own access rules. */
	struct dir_list borders;
	/* The *old* tree from the history, which plan/trees.h calls the wanted tree, the present tree, and the
	 * steps. */
	struct trees trees;
	uint64_t n_listed;
	uint64_t compared_bytes; /* the bytes read so far by has_same_contents() */
	struct undo_skip {
		char *key;
		/* Why undo skips this key: RFS_ENOTKEPT, RFS_EDESTROYED, UNDO_SCRATCH, or 0 if the file belongs to a
		 * session or has a time to live. */
		int why;
	} *skips;
	size_t n_skips, cap_skips;

	/* ---- sending ---- */
	const struct part_limits *limits;
	bool is_atomic; /* one operation has all steps */
	size_t n_done;
	/* The name of the snapshot that undo_protect() created before any file was changed, or "". */
	char snapshot[PAST_NAME_BYTES_MAX + 1];
};

/* ---- undo_trees.c ---- */

/* Initialize `u`, and read the history's status, the access rules and u->borders. Call undo_end() even after a
 * failure. */
[[nodiscard]] int undo_begin(struct undo *u, struct cluster *cluster, struct plan_user user,
                             struct undo_options options);
void undo_end(struct undo *u);

/* ---- undo_find.c: set u->part; if there is no such change, u->part.n stays 0 ---- */

[[nodiscard]] int undo_find_number(struct undo *u, uint64_t number);
/* Look for an interrupted undo at or below `key`, so that repeating it continues it. If there is one, set u->number to
 * the command that it was undoing. Fails if other commands have changed something there since. */
[[nodiscard]] int undo_find_interrupted(struct undo *u, const char *key);
/* Find the changes at or below `key` of the command that made the change `chosen`. If `chosen` is NULL, that is the
 * command u->number, or the last one that changed `key`. Borrows `key`. */
[[nodiscard]] int undo_find_at_key(struct undo *u, const char *key,
                                   const struct past_stamp *chosen);
/* Set u->is_of_job. The undo does not depend on it, so a failure only sets `f`. */
void undo_find_neighbours(struct undo *u, struct failure *f);
[[nodiscard]] int undo_widen_to_job(struct undo *u);

/* ---- undo_request.c and revert.c: read the two trees ---- */

/* Check that the history has the versions before the changes in u->part, and read the files that they affect.
 *
 * This reads only the names that the command changed. So a directory that the undo moves back keeps the changes that
 * others have made in it. A hard link that was made later shows the restored file too. If the directory of a restored
 * file has been removed since the command, the undo restores that directory too. Unlike a revert, an undo does not
 * restore the mtime of a directory that still exists. */
[[nodiscard]] int undo_read_changes(struct undo *u);
/* Read everything at or below `key`, as it is now and as it was at `point`. Borrows `key`. */
[[nodiscard]] int undo_read_point(struct undo *u, const char *key, uint64_t point);

/* For a revert of `key` to the state before `command`: returns the log index of that state. */
uint64_t undo_index_before(struct cluster *cluster, const char *key,
                           const struct history_found *command);
/* Find a key at or below `key` that another command changed while `command` was running. Such a revert loses that
 * change, although `raftctl log` lists it as older. Returns 1 if there is one, 0, or an error of cluster_wait(). */
[[nodiscard]] int undo_find_overlap(struct cluster *cluster, const char *key,
                                    const struct history_found *command,
                                    char other[FS_PATH_BYTES_MAX + 1]);

/* ---- undo_run.c ---- */

[[nodiscard]] int undo_plan(struct undo *u); /* lists and checks the steps, and sets u->is_atomic */
/* Shows the risks; the caller then calls plan_confirm(). */
[[nodiscard]] int undo_review(struct undo *u);
/* Lock the files. If the undo is not atomic, also make a snapshot. The caller ends with plan_unlock(), unless its
 * session ends anyway. */
[[nodiscard]] int undo_protect(struct undo *u);
[[nodiscard]] int undo_send(struct undo *u);

/* ---- undo_advice.c: what the user may want instead ---- */

/* If a script made the newest change, the user may have meant an older one: the last command of another job that ran
 * between two changes of that script. Returns whether there is one. The caller frees `covered` in any case. */
bool undo_find_covered(const struct undo *u, struct history_found *covered);

/* A script can be several jobs: a pause ends a job, and `su -c` begins one of its own. Returns the log index of a change
 * that may belong to the same script as the job u->part, or 0. Sets `key` to the key of that change.
 *
 * The search prefers a job of the same terminal or script within 10 minutes. Otherwise it takes another job of the same
 * host within 2 s. */
uint64_t undo_find_adjacent(const struct undo *u, char key[FS_PATH_BYTES_MAX + 1]);

/* A revert that can replace a failed undo, with the result of its dry run. */
struct undo_revert {
	const char *key;
	uint64_t point;
	/* If `point` is the state just before a command, its number; otherwise 0. */
	uint64_t command;
	enum { REVERT_WORKS, REVERT_REMOVES, REVERT_SKIPS_SOME, REVERT_FAILS } outlook;
	/* The files that it would change, but that the undone command did not. */
	struct text_list others;
	struct failure *failure; /* set if the dry run has failed */
};
typedef void undo_revert_cb(void *ctx, const struct undo_revert *revert);

/* Call this after a failure that set u->needs_revert. */
void undo_advise_revert(const struct undo *u, undo_revert_cb *cb, void *ctx);
/* Call this if `raftctl log` has no change with `number`. That change may have been overwritten before the history kept
 * it. If so, advise reverts to the nearest earlier version. */
void undo_advise_for_lost_number(const struct undo *u, uint64_t number, undo_revert_cb *cb,
                                 void *ctx);

#endif
