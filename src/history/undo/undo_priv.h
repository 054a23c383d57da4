/* What the files that implement undo.h share. */
#ifndef RFS_HISTORY_UNDO_UNDO_PRIV_H
#define RFS_HISTORY_UNDO_UNDO_PRIV_H

#include "../../cluster/explain.h"
#include "undo.h"

/* The data that undo and revert attach to each file of the trees, in tree_file.own. */
struct undo_file {
	uint64_t point; /* the history point from which the file was read, or PAST_NOW */
	/* How many bytes this file adds to a restore request, which may have at most RESTORE_BYTES_MAX bytes. */
	uint32_t bytes;
	/* The file is too large for a restore request. undo_stage_files() copies it into the file `staged_ino`. */
	bool needs_staging;
	uint64_t staged_ino;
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

/* ---- undo_trees.c; after a failure, these functions send no requests ---- */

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
/* List the directory `ino` as it was at the history point `point`. Returns 0 or -errno. */
[[nodiscard]] int undo_list_at(struct undo *u, uint64_t point, uint64_t ino, struct dir_list *list);
/* Add the entries of each directory at and below `name` that passes `test`. Unless `compare` is NULL, it is then called
 * with the directory, and will list it at its `then_point`. */
typedef bool undo_dir_test(const struct undo *u, const struct tree_name *dir);
void undo_list_dirs(struct undo *u, struct tree_name *name, undo_dir_test *test,
                    void (*compare)(struct undo *u, struct tree_name *dir));
/* The same for all directories. Exception: skip a directory in the old tree if it also exists in the present tree, but
 * has not been listed there. Its old entries would have no present entries to be compared with. */
void undo_list_tree(struct undo *u, struct tree_name *name);
/* Set u->failure, because reading `name` has failed. */
void undo_fail(struct undo *u, const struct tree_name *name, int code);

void undo_skip(struct undo *u, const char *key, int why);

/* ---- undo_parts.c ---- */

/* Warn if the command has made changes at or below u->key that u->part lacks.
 *
 * The history shows a command as several if the command waited for more than a minute, or if the leader's clock jumped.
 * The undo covers one of these parts, and the warning names a log index of another. */
int undo_warn_of_other_parts(struct undo *u);
/* Set u->paused. A program that still runs, such as a shell, is left out: its pauses separate its commands. */
[[nodiscard]] int undo_find_paused(struct undo *u, const char *key, struct text_list *keys);
/* Warn if files that u->part has created now exist under other names. The present tree must be complete. */
int undo_warn_of_moved_files(struct undo *u);

/* ---- undo_match.c and undo_check.c ---- */

/* Ask the nodes to compare the old files with the present files. Then list in u->trees the steps that restore the old
 * files. */
void undo_match(struct undo *u);
/* Call undo_match(), and check that the steps may be sent. */
[[nodiscard]] int undo_check(struct undo *u);
/* Fail because `key` was changed in the meantime. */
[[nodiscard]] int undo_fail_changed(struct undo *u, const char *key);

/* ---- undo_touch.c ---- */

/* Compare the present file `now` with an old version: the inode `old_ino` at the history point `point`. Returns true if
 * the only difference is that `now` has a later mtime. */
bool undo_is_only_touched(struct undo *u, uint64_t point, uint64_t old_ino,
                          const struct fs_attr *now);
/* Like undo_is_only_touched(), but the mtime must be the same too. */
bool undo_is_identical(struct undo *u, uint64_t point, uint64_t old_ino, const struct fs_attr *now);
bool undo_is_last_changed_by_raftctl(struct undo *u, const struct tree_file *now);
/* Whether the present regular file `now` has the same contents as the inode `old_ino` had at the history point `point`.
 * The two files must have the same size. */
bool undo_has_same_contents(struct undo *u, uint64_t point, uint64_t old_ino,
                            const struct fs_attr *now);
/* Set the mtime of the restored files to the current time, and raise u->plan.index to the log index of the last of
 * these changes.
 *
 * Only regular files get a new mtime. If the undo only moves a directory back, the files in it keep their mtime. */
[[nodiscard]] int undo_touch_files(struct undo *u);

/* ---- undo_staging.c ---- */

/* Copy the large files of the remaining steps from the history into staged files, unless that is done. */
[[nodiscard]] int undo_stage_files(struct undo *u);
/* Free the staged files that no step has consumed. */
void undo_unstage_files(struct undo *u);

/* ---- undo_marks.c: an unfinished undo is recorded in the cluster, so that running it again can continue it ---- */

/* Record that a large undo of the command u->number starts. The mark is a snapshot with a special name, so this does
 * nothing unless the user is an admin. */
void undo_mark_unfinished(const struct undo *u);
/* Remove the marks of all unfinished undos of that command. With `only_own`, remove only the mark that `u` has made. */
void undo_unmark_unfinished(const struct undo *u, bool only_own);
/* Look for an unfinished undo that has made changes at or below `key`. Returns the number of the command that it was
 * undoing, or 0. Sets *is_newest to whether the undo was the last command to change anything there. */
uint64_t undo_find_unfinished(struct cluster *cluster, const char *key, bool *is_newest);

/* ---- own_undos.c ---- */

/* A user may undo one command of a script, and later the whole script. Find the changes that earlier undos of parts of
 * the job u->part made, so that they do not count as conflicts. u->undos gets one struct history_line for each change,
 * sorted by path and then from old to new. In each line, `from` is the history point before the job changed that
 * path. */
[[nodiscard]] int undo_find_earlier_undos(struct undo *u);

#endif
