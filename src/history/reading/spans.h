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
 * or last change. PAST_REACH_NS limits this search to one hour from the known change. */
#define PAST_REACH_NS  3600000000000ll
#define PAST_REACH_ALL (INT64_MAX / 4)

#define PAST_HAS_MANY 1

/* The log indexes and times of the first and the last change of a command or job. */
struct past_span {
	uint64_t first, last;
	int64_t first_ns, last_ns;
};

/* Create a cache that remembers which user commands ran in a period of the history. If several calls of
 * past_spans_find_*() concern the same period, the period is read from the nodes only once. */
struct past_spans *past_spans_new(struct ctl *ctl);
void past_spans_free(struct past_spans *s);

/* Find out which job and command made the change with this log index. out->job is 0 if there is no such change, or if
 * the history did not record its job. The strings in `out` must not be used. */
int past_spans_find_change(struct past_spans *s, uint64_t index, struct past_stamp *out);
/* Find the first and the last change of the command that made `change`. The search reaches about `back_ns` before that
 * change, and `ahead_ns` after it. change->job must not be 0. */
int past_spans_find_command(struct past_spans *s, const struct past_stamp *change, int64_t back_ns,
                            int64_t ahead_ns, struct past_span *out);
/* The history sometimes keeps only the combined result of several consecutive changes: a *merged step*. Returns whether
 * the command given to the preceding past_spans_find_command() may have run during a merged step. If so, some of its
 * changes may be missing from the history. */
bool past_spans_has_merged_step(const struct past_spans *s);
/* Prefetch what the coming calls of past_spans_find_command() will need, so that the requests go out in one batch.
 * `page` is a page of encoded struct past_change. Only the first `most` commands in it are prefetched. */
void past_spans_expect(struct past_spans *s, struct reader page, size_t most);
/* Find the whole job that made `change`: the series of commands that one script or terminal ran without a long pause.
 * Stores the commands in `choice`, and their period in `out`. The caller frees choice->commands.
 *
 * `command` is the period of the command that made `change`. */
int past_spans_find_job(struct past_spans *s, const struct past_stamp *change,
                        const struct past_span *command, struct past_choice *choice,
                        struct past_span *out);
/* Like past_spans_find_job(), but stops early and returns PAST_HAS_MANY if the job is large. The job is large if, apart
 * from the command that made `change`, it has several commands or many changes. */
int past_spans_find_neighbours(struct past_spans *s, const struct past_stamp *change,
                               const struct past_span *command, struct past_choice *choice,
                               struct past_span *out);

#endif
