/* Joins the changes of the history into groups. A group is what one command of a user has done, such as a
 * save in an editor or `rm -r`. `raftctl log` prints groups, and `raftctl undo` undoes one. A change with a
 * job names its command; for the others, links.c guesses. Nothing here does I/O. */
#ifndef RFS_RAFTCTL_PAST_GROUPS_H
#define RFS_RAFTCTL_PAST_GROUPS_H

#include "../../model/past.h"
#include "step.h"

enum past_verb {
	PAST_CREATED,
	PAST_CHANGED, /* other contents, or another file with this name */
	PAST_REMOVED,
	PAST_ATTRIBUTES,
	PAST_RENAMED,    /* the file `other` has got this name, and has replaced `before` */
	PAST_MOVED_AWAY, /* the other half of a rename: this file now has the name `other` */
};

/* What a whole group has done to one name. A directory that was created or removed stands for all
 * names in it. */
struct past_line {
	enum past_verb verb;
	const char *path, *old_path; /* at `to` and at `from`: a directory above may have moved */
	const char *other;           /* or NULL */
	/* The points before the group's first change of this name and after its last one. Other authors
	 * may have changed other names in between. `to` may be PAST_NOW. */
	uint64_t from, to;
	struct fs_attr before, after; /* ino 0: the name does not exist */
	bool is_sampled;
	bool is_replaced; /* the name has not had the same inode all the time */
	/* With a past_choice: the last change of another command between the points; 0: none. */
	uint64_t other_index;
};

struct past_group {
	struct past_stamp stamp;       /* of the last change that was read */
	uint64_t first_index;          /* of the first one */
	uint64_t from, to;             /* the oldest and the newest point of the lines */
	const struct past_line *lines; /* at least one; sorted by path */
	size_t n_lines;
	const uint64_t *indexes; /* of the changes in the group, in any order */
	size_t n_indexes;
	bool has_inner_changes; /* with a past_choice: a line stands for changes below it */
};

/* Some commands of one job. */
struct past_choice {
	uint64_t job;
	uint32_t *commands; /* sorted */
	size_t n;
};

int past_command_cmp(const void *a, const void *b); /* of two uint32_t */

/* Whether the change with this log index is in the group. */
bool past_group_has(const struct past_group *g, uint64_t index);
const char *past_verb_name(enum past_verb verb);
/* Like strcmp(), but the names in a directory follow it directly. */
int past_path_cmp(const char *a, const char *b);
/* Turn each removal and creation of the same inode into the two halves of a rename. */
void past_find_renames(struct past_line *lines, size_t n);

/* Borrows the group. A result other than 0 is returned by the function that has called it. */
typedef int past_group_cb(const struct past_group *g, void *ctx);

/* Without `has_scratch`, the swap and probe files of editors are left out, except for `key` itself.
 * Unless `choice` is NULL, there is only one group, of these commands. No line of it is below a directory
 * that the commands have created, removed or moved. Borrows `key` and `choice`. */
struct past_grouper *past_grouper_new(const char *key, bool has_scratch,
                                      const struct past_choice *choice, past_group_cb *cb,
                                      void *ctx);
/* Add a change of FS_F_EACH, the newest pair of points first. Calls `cb` for complete groups. */
int past_grouper_add(struct past_grouper *g, const struct past_change *c,
                     const struct past_step *step);
int past_grouper_flush(struct past_grouper *g); /* there are no older changes */
void past_grouper_free(struct past_grouper *g);

#endif
