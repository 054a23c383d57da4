/* The findings of `raftctl doctor`. A finding can have *steps*: the commands or tasks that the user should carry out
 * next. */
#ifndef RFS_DOCTOR_FACTS_REPORT_H
#define RFS_DOCTOR_FACTS_REPORT_H

#include <jansson.h>
#include "../../base/shell_line.h"

enum finding_result {
	FINDING_OK,
	FINDING_SKIPPED, /* the check was not possible, or would repeat an earlier problem */
	FINDING_WARNING, /* needs attention, but does not affect doctor's exit code */
	FINDING_PROBLEM,
};

/* The findings so far. A zeroed struct is an empty report. */
struct report {
	/* The name of the check that is running. report_add() stores this name in each new finding. */
	const char *check;
	size_t n_problems, n_warnings;
	json_t *findings;
	/* A JSON array with one boolean for each finding. It is true if the finding's text must be escaped, because
	 * pasting the text into a shell could run a command (base/sentence.h). */
	json_t *awkward;
	/* `own_command` is the doctor command as the user ran it; see report_doctor_command(). `cluster_options` holds
	 * the options that select the cluster; see report_on_cluster(). Both strings are borrowed and may be NULL.
	 * report_clear() keeps them. */
	const char *own_command, *cluster_options;
	/* The "only if" condition that applies to the next steps, or NULL. report_only_if() sets it. */
	json_t *condition;
};

/* Add a finding. After adding a warning or a problem, also add at least one step of advice, with report_step() or a
 * similar function. */
void report_add(struct report *r, enum finding_result result, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Add a command as a step to the latest finding. */
void report_step(struct report *r, struct shell_line command);
/* Like report_step(), with an explanation that is printed before the command. Each "; " in the explanation starts a new
 * line. Avoid shell metacharacters such as parentheses, which shell_put_explanation() prints with a backslash. */
void report_explained(struct report *r, struct shell_line command, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Like report_explained(), for a command that must run on another host. The explanation must name that host. */
void report_elsewhere(struct report *r, struct shell_line command, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Add a step for which there is no command, such as "stop the other nodes". */
void report_task(struct report *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Make the following steps depend on a condition that only the user can check, such as "the host is permanently lost".
 * The condition is printed after the words "only if". */
void report_only_if(struct report *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* Returns the `raftctl doctor` command that examines the same host and cluster again. */
struct shell_line report_doctor_command(const struct report *r);
/* Returns `command` with the options that select the cluster that doctor has examined. Use this for each advised
 * command that runs on this host and changes the cluster. Without these options, the command could change a different
 * cluster. */
struct shell_line report_on_cluster(const struct report *r, struct shell_line command);

void report_put_text(const struct report *r, struct buf *out);
json_t *report_to_json(const struct report *r); /* the caller frees the result */
void report_clear(struct report *r);

#endif
