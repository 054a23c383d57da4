/* Guesses which changes belong to one command of a user, for changes without a job. Only groups.c uses
 * this. */
#ifndef RFS_RAFTCTL_PAST_LINKS_H
#define RFS_RAFTCTL_PAST_LINKS_H

#include "../../base/hash.h"
#include "../../model/past.h"
#include "step.h"

#define PAST_PAUSE_NS 2000000000ll /* a longer pause ends a command */

/* The change of one name between two neighbouring points. */
struct past_edit {
	struct past_change c; /* its strings end with a NUL */
	struct past_step step;
	struct past_edit *joined; /* towards the edit that stands for the group; NULL: this one */
	/* groups.c sets these: */
	uint64_t number;  /* of the group */
	int64_t begin_ns; /* of the oldest step of the group */
	bool is_left_out; /* a scratch file, which only counts for the indexes of its group */

	/* Only for links.c: */
	struct past_edit *source;   /* a rename: the edit of the old name */
	bool is_moved;              /* this is such an edit */
	struct past_edit *birth;    /* the edit that has just created the file */
	struct past_edit *previous; /* of this name, back to `birth` */
	struct past_edit *replaced; /* a creation: the edit that has just freed the name */
	int64_t edge_ns;            /* a directory: the date up to which its command has reached */
	bool is_closed;             /* a directory: another command has changed something in it */
	UT_hash_handle hh;
	char strings[];
};

/* Join the edits of each command. `edits` is sorted by the older point, and then by log index. */
void past_link_edits(struct past_edit **edits, size_t n);
struct past_edit *past_edit_root(struct past_edit *e);

bool past_edit_is_busy(const struct past_edit *e);        /* a sample, which joins no other step */
bool past_edit_keeps_contents(const struct past_edit *e); /* only attributes have changed */
bool past_change_is_scratch(const struct past_change *c); /* an editor's swap or probe file */

#endif
