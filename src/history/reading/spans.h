/* Finds the first and the last change of a user's command, or of a job (a script or terminal). The search covers the
 * history of all keys.
 *
 * Even `raftctl log KEY`, which shows the changes of only one key, needs this search. It prints each command's number,
 * and that number is the log index of the command's last change to any key.
 *
 * Errors: those of cluster_wait(). */
#ifndef RFS_HISTORY_READING_SPANS_H
#define RFS_HISTORY_READING_SPANS_H

#include "changes.h"

/* When `raftctl log` or `raftctl undo` knows one change of a command, it searches the history for that command's first
 * or last change. HISTORY_REACH_NS limits this search to one hour from the known change. */
#define HISTORY_REACH_NS  3600000000000ll
#define HISTORY_REACH_ALL (INT64_MAX / 4)

#define HISTORY_HAS_MANY 1

/* The log indexes and times of the first and the last change of a command or job. */
struct history_span {
	uint64_t first, last;
	int64_t first_ns, last_ns;
};

/* Create a cache that remembers which user commands ran in a period of the history. If several calls of
 * history_spans_find_*() concern the same period, the period is read from the nodes only once. `dialog`
 * is borrowed for history_listing_expand(). */
struct history_spans *history_spans_new(struct cluster *cluster, const struct dialog *dialog);
void history_spans_free(struct history_spans *s);

/* Find out which job and command made the change with this log index. out->job is 0 if there is no such change, or if
 * the history did not record its job. The strings in `out` must not be used. */
[[nodiscard]] int history_spans_find_change(struct history_spans *s, uint64_t index,
                                            struct past_stamp *out);
/* Find the first and the last change of the command that made `change`. The search reaches about `back_ns` before that
 * change, and `ahead_ns` after it. change->job must not be 0. */
[[nodiscard]] int history_spans_find_command(struct history_spans *s,
                                             const struct past_stamp *change, int64_t back_ns,
                                             int64_t ahead_ns, struct history_span *out);
/* Prefetch what the coming calls of history_spans_find_command() will need, so that the requests go out in one batch.
 * `page` is a page of encoded struct past_change. Only the first `most` commands in it are prefetched. */
void history_spans_expect(struct history_spans *s, struct reader page, size_t most);
/* Find the whole job that made `change`: the series of commands that one script or terminal ran without a long pause.
 * Stores the commands in `choice`, and their period in `out`. The caller frees choice->commands.
 *
 * `command` is the period of the command that made `change`. */
[[nodiscard]] int history_spans_find_job(struct history_spans *s, const struct past_stamp *change,
                                         const struct history_span *command,
                                         struct history_choice *choice, struct history_span *out);
/* Like history_spans_find_job(), but stops early and returns HISTORY_HAS_MANY if the job is large. The job is large if,
 * apart from the command that made `change`, it has several commands or many changes. */
[[nodiscard]] int history_spans_find_neighbours(struct history_spans *s,
                                                const struct past_stamp *change,
                                                const struct history_span *command,
                                                struct history_choice *choice,
                                                struct history_span *out);

#endif
