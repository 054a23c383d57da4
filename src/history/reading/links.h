/* Guesses which changes belong to one user command, for changes from before release 0.3.0, which do not record that.
 * Only groups.c uses this. */
#ifndef RFS_HISTORY_READING_LINKS_H
#define RFS_HISTORY_READING_LINKS_H

#include "../../base/hash.h"
#include "../../model/past.h"
#include "step.h"

/* Two changes with a longer pause between them belong to different commands. */
#define HISTORY_PAUSE_NS 2000000000ll

/* An *edit* is the change of one name between two consecutive points in the history. */
struct history_edit {
	struct past_change c; /* a copy, whose strings end with a NUL */
	struct history_step step;
	/* The edits of one command form a union-find tree. This is the parent, or NULL for the root. */
	struct history_edit *joined;
	/* groups.c sets the next three members. */
	/* The number of the edit's group, which is the log index of the group's last change. */
	uint64_t number;
	/* The time at which the edit's group begins. */
	int64_t begin_ns;
	/* The file is a text editor's swap or test file, so `raftctl log` does not print this change. The change still
	 * counts as a member of its group. */
	bool is_left_out;

	/* Only links.c uses the remaining members. */
	/* If this edit is the new name of a rename: the edit that removes the old name. */
	struct history_edit *source;
	/* This edit removes the old name of a rename. */
	bool is_moved;
	/* If this edit belongs to the writing of a new file: the edit that created the file. */
	struct history_edit *birth;
	/* If `birth` is another edit: the previous edit of the same file. This chain ends at `birth`. */
	struct history_edit *previous;
	/* If this edit creates a name that was just removed: the edit that removed it. */
	struct history_edit *replaced;
	/* Only for the creation or removal of a directory: the time of the most recently examined change inside the
	 * directory. link_dirs() measures the pause from this time to the next such change. */
	int64_t edge_ns;
	/* Only for the creation or removal of a directory: another command changed something in the directory, so no
	 * more changes inside it may join this edit's group. */
	bool is_closed;
	UT_hash_handle hh;
	char strings[];
};

/* Join the edits that seem to belong to one command, so that they have the same history_edit_root(). `edits` must be
 * sorted by c.from, and then by log index. */
void history_link_edits(struct history_edit **edits, size_t n);
struct history_edit *history_edit_root(struct history_edit *e);

/* Whether the edit is of a *busy* file, which changes so often that the history keeps only some of its versions. Such
 * an edit is never grouped with earlier or later edits. */
bool history_edit_is_busy(const struct history_edit *e);
/* Whether the edit changes only attributes of the file. */
bool history_edit_keeps_contents(const struct history_edit *e);
/* Whether the changed file is a text editor's swap, lock or test file. */
bool history_change_is_scratch(const struct past_change *c);

#endif
