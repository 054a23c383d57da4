/* raftctl monitor. monitor.c asks all nodes for their status again and again, and formats it as a
 * table or JSON. monitor_screen.c draws it. */
#ifndef RFS_RAFTCTL_MONITOR_MONITOR_H
#define RFS_RAFTCTL_MONITOR_MONITOR_H

#include "../../status/verdict.h"
#include "../core/ctl.h"
#include "../core/survey.h"
#include "../core/terminal.h"

#define MONITOR_SAMPLES     512u
#define MONITOR_EVENTS      200u
#define MONITOR_EVENT_BYTES 240u

struct monitor {
	struct ctl *ctl;
	/* The status of all nodes: a request in progress, and the two latest results. NULL:
	 * none. */
	struct survey *asked, *now, *before;
	uint64_t asked_ms, now_ms; /* when the requests `asked` and `now` were sent */

	const struct survey_node *nodes[SURVEY_NODES_MAX]; /* of `now`, ordered by id */
	size_t n, up;
	raft_index commit; /* the highest commit index of any node */
	raft_id leader;    /* 0: no leader */
	raft_term term;
	char cluster[64];
	struct wire_status membership; /* the status with the newest list of members */

	/* Values for the charts, the latest first. `writes` and `reads` are rates per second.
	 * p50_us and p99_us are durations of changes; 0: there were none. */
	double writes[MONITOR_SAMPLES], reads[MONITOR_SAMPLES];
	double p50_us[MONITOR_SAMPLES], p99_us[MONITOR_SAMPLES];
	char events[MONITOR_EVENTS][MONITOR_EVENT_BYTES];
};

/* Ask the nodes for their status again when it is time, and read their answers. Returns whether
 * there are new values. cluster_surveys_end() frees the answers. */
bool monitor_work(struct monitor *m);
void monitor_add_event(struct monitor *m, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

/* Append a table with a row for each node, after a line with the names of the columns. For a person, the table omits
 * the columns that do not fit, and the row of a silent node may continue in lines that begin with a space. */
void monitor_put_table(const struct monitor *m, const struct terminal *t, struct buf *out);
/* Append the lines of verdict_put_text(), or nothing before the first answers. */
void monitor_put_verdict(const struct monitor *m, struct buf *out);
/* Format microseconds as "250us", "1.2ms" or "-". */
void monitor_time(double us, char *out, size_t size);
void monitor_print_json(const struct monitor *m);

/* Show the state of the cluster until the user presses q or Ctrl-C. Returns an exit code. */
[[nodiscard]] int monitor_screen(struct monitor *m);

#endif
