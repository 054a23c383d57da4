/* The findings of `raftctl doctor` with their steps (step.h), and their form as text and as JSON. */
#ifndef RFS_DOCTOR_REPORT_REPORT_H
#define RFS_DOCTOR_REPORT_REPORT_H

#include <jansson.h>
#include "../../base/shell_line.h"
#include "step.h"

enum report_check {
	CHECK_CONFIG,
	CHECK_MEMBERSHIP,
	CHECK_CERTIFICATES,
	CHECK_DISK,
	CHECK_SERVICES,
	CHECK_STORES,
	CHECK_AGREEMENT,
	CHECK_LINKS,
	CHECK_PORTS,
	CHECK_NODES, /* a finding of the check of the ports: a node is down */
	CHECK_PROGRESS,
	CHECK_QUORUM,
	CHECK_MOUNT,
	CHECK_BACKUPS,
	CHECK_CLOCK,
	CHECK_VERSIONS,
	CHECK_RIGHTS,
	CHECK_SYNC,
};

enum finding_result {
	FINDING_OK,
	FINDING_SKIPPED, /* the check was not possible, or would repeat an earlier problem */
	FINDING_WARNING, /* needs attention, but does not affect doctor's exit code */
	FINDING_PROBLEM,
};

/* What a finding claims about its `nodes`. */
enum finding_topic {
	TOPIC_OTHER,
	TOPIC_NO_QUORUM,
	TOPIC_CUT_OFF,          /* the node has data, but no contact with the leader */
	TOPIC_LEFT_OUT,         /* a recovery has excluded this host's node */
	TOPIC_REVOKED_SERVER,   /* this host is revoked, and its node may have unmerged changes */
	TOPIC_OUTSIDER,         /* a node still runs at the address of an excluded one */
	TOPIC_SPLIT_BRAIN,      /* the excluded nodes still serve requests */
	TOPIC_OPEN_SPLIT,       /* the excluded nodes have not reported their changes */
	TOPIC_UNMERGED_CHANGES, /* the excluded node has reported changes */
};

/* A step of a finding, with its condition and its words. */
struct advice {
	struct step step;
	struct condition only_if;
	/* The step is the first of its finding, or the first to which `only_if` applies. */
	bool begins_branch;
	const char *condition; /* the words of `only_if`, or NULL */
	const char *command;   /* NULL for a task */
	bool is_elsewhere;     /* the command must run on another host, which the remarks name */
	/* The lines that explain the command, or the one line that describes the task. */
	const char *remarks[3];
	size_t n_remarks;
};

struct finding {
	enum report_check check;
	enum finding_result result;
	enum finding_topic topic;
	struct node_ids nodes;
	const char *text;
	/* Pasting the text into a shell could run a command (base/sentence.h). */
	bool is_awkward;
	struct advice *steps;
	size_t n_steps, steps_cap;
};

/* The findings so far. A zeroed struct is an empty report. It owns the strings of its findings. */
struct report {
	/* `own_command` is the doctor command as the user ran it. `cluster_options` holds the options that select the
	 * cluster; see report_on_cluster(). Both strings are borrowed and may be NULL. report_clear() keeps them. */
	const char *own_command, *cluster_options;

	struct finding *findings;
	size_t n_findings, findings_cap, n_problems, n_warnings;

	enum report_check check; /* the check that is running */
	size_t latest;           /* the index of the finding to which steps are added */
	/* The condition of the next steps, and whether the next step begins a branch. */
	struct condition only_if;
	bool begins_branch;
	char **strings;
	size_t n_strings, strings_cap;
};

/* Add a finding. After adding a warning or a problem, also add at least one step. */
void report_add(struct report *r, enum finding_result result, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Set the topic of the latest finding. */
void report_about(struct report *r, enum finding_topic topic, struct node_ids nodes);

/* Make the following steps of the latest finding depend on a condition. The arguments after `r` initialize a struct
 * condition. Scripts may run the first step of a finding without any check, so that step must have no condition. */
#define ONLY_IF(r, ...) report_only_if((r), (struct condition){.kind = __VA_ARGS__})
void report_only_if(struct report *r, struct condition condition);

/* Add a step without words to the latest finding. The result is valid until the next step is added. */
struct advice *report_add_step(struct report *r, const struct step *step);
/* Remove all steps of the finding `index`, and make it the latest finding. The caller frees the array that is returned. */
struct advice *report_take_steps(struct report *r, size_t index, size_t *n_steps);
/* Add a step from report_take_steps() again, under the current condition. */
void report_keep_step(struct report *r, const struct advice *taken);
/* Give the latest step its command. */
void report_set_command(struct report *r, const struct shell_line *command);
/* Add a line to the remarks of the latest step. Avoid shell metacharacters such as parentheses, which
 * shell_put_explanation() prints with a backslash. */
void report_remark(struct report *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* The next four add a one-off step, whose `kind` is STEP_EXAMINE or STEP_FIX. */
void report_step(struct report *r, enum step_kind kind, struct shell_line command);
/* A command with a remark. */
void report_explained(struct report *r, enum step_kind kind, struct shell_line command,
                      const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* A command that must run on another host. The remark must name that host. */
void report_elsewhere(struct report *r, enum step_kind kind, struct shell_line command,
                      const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* A step for which there is no command. */
void report_task(struct report *r, enum step_kind kind, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

/* Add the options that select the cluster that doctor has examined. Each advised command that runs on this host and
 * changes the cluster needs them, because it could otherwise change a different cluster. */
void report_add_cluster_options(const struct report *r, struct shell_line *command);
/* Returns `command` with those options. */
struct shell_line report_on_cluster(const struct report *r, struct shell_line command);

const char *report_check_name(enum report_check check);
const char *report_result_name(enum finding_result result);
/* Append the text of `f`, escaped if pasting it into a shell could run a command. */
void report_put_finding(const struct finding *f, struct buf *out);
void report_put_text(const struct report *r, struct buf *out);
json_t *report_to_json(const struct report *r); /* the caller frees the result */
void report_clear(struct report *r);

#endif
