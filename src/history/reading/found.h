/* Finds in the history the user command, or the whole job (script or terminal), that `raftctl undo` or
 * `raftctl revert --before` names.  */
#ifndef RFS_HISTORY_READING_FOUND_H
#define RFS_HISTORY_READING_FOUND_H

#include "spans.h"

/* The changes of the command or job that was found. Unlike a history_group, it owns its memory. Initialize it with
 * zeros. */
struct history_found {
	/* The log index, time, job and command of the last change. The strings in this stamp are empty. */
	struct past_stamp stamp;
	char *who; /* the host, user and program, as text for messages */
	char *host;
	uint64_t number, first_index, from;
	/* One line for each changed name. This struct owns the paths in the lines. history_line.other is always
	 * NULL. */
	struct history_line *lines;
	size_t n; /* the number of lines; 0: nothing was found */
	bool has_inner_changes;
	char program[SOURCE_PROGRAM_BYTES];
	char user[SOURCE_USER_BYTES]; /* the user's name; "": not known */
	/* When the changes begin and end, and which commands made them. Both are set only if the history recorded the
	 * job of the changes, as it does since release 0.3.0. */
	struct history_span span;
	struct history_choice choice;
};

void history_found_set(struct history_found *found, const struct history_group *g);
void history_found_free(struct history_found *found);

[[nodiscard]] int history_find_newest(struct cluster *cluster, const struct history_query *q,
                                      struct history_found *found, struct failure *f);
/* Find all changes of the command that made the change with this log index. */
[[nodiscard]] int history_find_number(struct cluster *cluster, struct history_spans *spans,
                                      uint64_t index, struct history_found *found,
                                      struct failure *f);
/* Find the changes at and below `key` of the command that made `change`. The search extends about `reach_ns` before and
 * after that change. change->job must not be 0. */
[[nodiscard]] int history_find_command(struct cluster *cluster, struct history_spans *spans,
                                       const struct past_stamp *change, const char *key,
                                       int64_t reach_ns, struct history_found *found,
                                       struct failure *f);
/* Collect in `found` the changes of all commands that `choice` lists. Only changes at or below `key` and within the
 * period `span` are included. */
[[nodiscard]] int history_find_choice(struct cluster *cluster, const struct history_choice *choice,
                                      const struct history_span *span, const char *key,
                                      struct history_found *found, struct failure *f);
/* Returns the line for `path` in `found`, or NULL if there is none. */
struct history_line *history_found_line(const struct history_found *found, const char *path);

#endif
