/* The findings of `raftctl doctor`, each with the commands that the user should type next. */
#ifndef RFS_RAFTCTL_DOCTOR_REPORT_H
#define RFS_RAFTCTL_DOCTOR_REPORT_H

#include <jansson.h>
#include "../core/shell_words.h"
#include "../../base/buf.h"

enum finding_result {
	FINDING_OK,
	FINDING_SKIPPED, /* the check was not possible, or would repeat an earlier problem */
	FINDING_WARNING, /* needs attention, but does not change the exit code */
	FINDING_PROBLEM,
};

/* The findings so far. A zeroed struct is an empty report. */
struct report {
	const char *check; /* the name of the check that adds the next findings */
	size_t n_problems, n_warnings;
	json_t *findings;
	/* The "only if" condition that applies to the next steps, or NULL. report_only_if() sets it. */
	json_t *condition;
};

/* Add a finding. After a warning or a problem, call report_step(). */
void report_add(struct report *r, enum finding_result result, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Add a step to the latest finding. A step is a line for the user's shell: a command, a comment, or both. A comment
 * that begins with "on HOST" tells the user to run the command on that host. */
void report_step(struct report *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Make the following steps depend on a condition that only the user can check, such as that a host is lost for good.
 * The text is printed after the words "only if". */
void report_only_if(struct report *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

void report_put_text(const struct report *r, struct buf *out);
json_t *report_to_json(const struct report *r); /* the caller frees the result */
void report_clear(struct report *r);

#endif
