/* Finds in the history the user command, or the whole job (script or terminal), that `raftctl undo` or
 * `raftctl revert --before` names. Functions that return an int return an exit code, and have printed the error. */
#ifndef RFS_HISTORY_READING_FOUND_H
#define RFS_HISTORY_READING_FOUND_H

#include "spans.h"

/* The changes of the command or job that was found. Unlike a past_group, it owns its memory. Initialize it with
 * zeros. */
struct past_found {
	/* The log index, time, job and command of the last change. The strings in this stamp are empty. */
	struct past_stamp stamp;
	char *who; /* the host, user and program, as text for messages */
	uint64_t number, first_index, from;
	/* One line for each changed name. This struct owns the paths in the lines. past_line.other is always NULL. */
	struct past_line *lines;
	size_t n; /* the number of lines; 0: nothing was found */
	bool has_inner_changes;
	char user[SOURCE_USER_BYTES]; /* the user's name; "": not known */
	/* When the changes begin and end, and which commands made them. Both are set only if the history recorded the
	 * job of the changes, as it does since release 0.3.0. */
	struct past_span span;
	struct past_choice choice;
	bool has_merged_step; /* see past_spans_has_merged_step(); set only for a single command */
};

void past_found_set(struct past_found *found, const struct past_group *g);
void past_found_free(struct past_found *found);

int past_find_newest(struct ctl *ctl, const struct past_query *q, struct past_found *found);
/* Find all changes of the command that made the change with this log index. */
int past_find_number(struct ctl *ctl, struct past_spans *spans, uint64_t index,
                     struct past_found *found);
/* Find the changes at and below `key` of the command that made `change`. The search extends about `reach_ns` before and
 * after that change. change->job must not be 0. */
int past_find_command(struct ctl *ctl, struct past_spans *spans, const struct past_stamp *change,
                      const char *key, int64_t reach_ns, struct past_found *found);
/* Collect in `found` the changes of all commands that `choice` lists. Only changes at or below `key` and within the
 * period `span` are included. */
int past_find_choice(struct ctl *ctl, const struct past_choice *choice,
                     const struct past_span *span, const char *key, struct past_found *found);
/* Returns the line for `path` in `found`, or NULL if there is none. */
struct past_line *past_found_line(const struct past_found *found, const char *path);

#endif
