/* Finds where a command or a job begins and ends in the history of the whole tree. The log of one key shows
 * only a part of a command, but needs its number, which is the log index of its last change.
 *
 * Errors: those of ctl_wait(). */
#ifndef RFS_RAFTCTL_PAST_SPANS_H
#define RFS_RAFTCTL_PAST_SPANS_H

#include "changes.h"

#define PAST_REACH_NS  3600000000000ll /* how far the log of a key follows a command */
#define PAST_REACH_ALL (INT64_MAX / 4)

/* The first and the last change. */
struct past_span {
	uint64_t first, last;
	int64_t first_ns, last_ns;
};

/* Remembers the commands of a period, so that neighbouring searches read it once. */
struct past_spans *past_spans_new(struct ctl *ctl);
void past_spans_free(struct past_spans *s);

/* Find the change with this log index. out->job 0: there is none with a job. Its strings are not valid. */
int past_spans_find_change(struct past_spans *s, uint64_t index, struct past_stamp *out);
/* Follow the command of a change with a job, for about `back_ns` and `ahead_ns`. */
int past_spans_find_command(struct past_spans *s, const struct past_stamp *change, int64_t back_ns,
                            int64_t ahead_ns, struct past_span *out);
/* Find the commands that the job of a change has run without a pause around `command`, which is the span of
 * that change, for about `reach_ns` in each direction. The caller frees choice->commands. */
int past_spans_find_job(struct past_spans *s, const struct past_stamp *change,
                        const struct past_span *command, int64_t reach_ns,
                        struct past_choice *choice, struct past_span *out);

#endif
