/* Joins the changes of the history into groups. A *group* is what one command of a user has done, such as a save in an
 * editor or `rm -r`. `raftctl log` prints groups, and `raftctl undo` undoes one. Nothing here does I/O.
 *
 * Since release 0.3.0, each change records its command and its job, which is the script, service or terminal that ran
 * the command. For older changes, links.c guesses the command. */
#ifndef RFS_HISTORY_READING_GROUPS_H
#define RFS_HISTORY_READING_GROUPS_H

#include "../../model/past.h"
#include "step.h"

enum history_verb {
	HISTORY_CREATED,
	HISTORY_CHANGED, /* the contents changed, or another file took the name */
	HISTORY_REMOVED,
	HISTORY_ATTRIBUTES,
	/* The file with the name `other` was renamed to `path`. It replaced the file `before`, if that existed. */
	HISTORY_RENAMED,
	/* The other half of a rename: the file at `path` was renamed to `other`. */
	HISTORY_MOVED_AWAY,
};

/* What one group of changes has done to one name, as a line of `raftctl log`. The line of a created or removed
 * directory stands for all names in it. */
struct history_line {
	enum history_verb verb;
	/* The path after the change, and before it. They differ if a directory above was renamed. */
	const char *path, *old_path;
	const char *other; /* for a rename, the file's other name; otherwise NULL */
	/* The history points before the group's first change of this name, and after its last one. Other commands may
	 * have changed other names in between. `to` may be PAST_NOW. */
	uint64_t from, to;
	/* The file with this name at `from`, and at `to`. Its ino is 0 if the name did not exist. */
	struct fs_attr before, after;
	bool is_sampled;
	/* The name was created, removed, or given to another inode. */
	bool is_replaced;
	/* The log index of the last change that another command has made to this name between `from` and `to`, or 0.
	 * Only set if the grouper has a history_choice. */
	uint64_t other_index;
};

struct history_group {
	/* The author, date and log index of the group's newest change. */
	struct past_stamp stamp;
	uint64_t first_index; /* the log index of the group's first change */
	/* The history points before the group's first change, and after its last change. */
	uint64_t from, to;
	const struct history_line *lines; /* at least one; sorted by path */
	size_t n_lines;
	const uint64_t *indexes; /* the log indexes of the group's changes, in any order */
	size_t n_indexes;
	/* Whether changes inside a directory were merged into that directory's line. Only set if the grouper has a
	 * history_choice. */
	bool has_inner_changes;
};

/* A selection of commands that one job (a script, service or terminal) has run. */
struct history_choice {
	uint64_t job;
	uint32_t *commands; /* sorted */
	size_t n;
};

/* Compares two command ids (uint32_t), for qsort() and bsearch(). */
int history_command_cmp(const void *a, const void *b);

/* Whether the change with this log index is in the group. */
bool history_group_has(const struct history_group *g, uint64_t index);
const char *history_verb_name(enum history_verb verb);
/* Compare two paths like strcmp(), but sort '/' first, so that a directory's contents directly follow the directory. */
int history_path_cmp(const char *a, const char *b);
/* Where one line removes an inode and another line adds it under a new name, turn the two into HISTORY_MOVED_AWAY and
 * HISTORY_RENAMED. */
void history_find_renames(struct history_line *lines, size_t n);

/* Called for each complete group. `g` is valid only during the call. A result other than 0 is passed on as the result
 * of history_grouper_add() or history_grouper_flush(). */
typedef int history_group_cb(const struct history_group *g, void *ctx);

/* Create a *grouper*, which joins single changes into one group for each user command. It passes each complete group to
 * `cb`. It borrows `key` and `choice`.
 *
 * The groups omit the swap and test files of text editors, unless `has_scratch` is set, the file is `key` itself, or the
 * command also changed it under an ordinary name.
 *
 * If `choice` is not NULL, only the commands that it lists are reported, all in a single group. A directory that they
 * have created, removed or renamed then gets one line, and the names inside it get none. */
struct history_grouper *history_grouper_new(const char *key, bool has_scratch,
                                            const struct history_choice *choice,
                                            history_group_cb *cb, void *ctx);
/* Returns true if the command of `stamp` certainly made no change up to the history point `index`. */
typedef bool history_probe_cb(const struct past_stamp *stamp, uint64_t index, void *ctx);
/* Set a callback that lets the grouper report a group early. Without this callback, a group is complete only after the
 * changes from the minute before its start have been added. */
void history_grouper_set_probe(struct history_grouper *g, history_probe_cb *probe, void *ctx);
/* Add a change from history_read_steps(), and call `cb` for each group that is complete by now. Changes must be added
 * in the order of history_read_steps(), which goes backwards in time. */
[[nodiscard]] int history_grouper_add(struct history_grouper *g, const struct past_change *c,
                                      const struct history_step *step);
/* Report the remaining groups. Call this after adding the oldest change. */
[[nodiscard]] int history_grouper_flush(struct history_grouper *g);
void history_grouper_free(struct history_grouper *g);

#endif
