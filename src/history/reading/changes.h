/* Reads the changes that the history has recorded (FS_OP_PAST_CHANGES), page by page. The history consists of *points*,
 * each of which is the state of all files after one log entry. */
#ifndef RFS_HISTORY_READING_CHANGES_H
#define RFS_HISTORY_READING_CHANGES_H

#include "../../cluster/points.h"
#include "../../model/past_source.h"
#include "../../model/text_list.h"
#include "groups.h"

struct history_query {
	/* Only changes at or below this key are read. It has no slashes at its ends, and "" is the whole tree. */
	const char *key;
	uint64_t from, to; /* log indexes; `to` may be PAST_NOW */
	/* Whether history_read_groups() also reports the scratch files of text editors, such as swap files. */
	bool has_scratch;
	/* If not NULL, history_read_groups() reports only these commands, as a single group. */
	const struct history_choice *choice;
	struct past_source source; /* the nodes may omit changes by other jobs or commands */
	/* If not NULL, gets the paths whose history was off between two of the points that are read. Not for
	 * history_read_changes() or history_read_covered(), and not together with `source`. */
	struct text_list *off_paths;
	uint64_t *n_pages; /* if not NULL, incremented for each page that is read */
	/* If not 0, history_read_groups() reads only this many points with changes. The groups may then be
	 * incomplete. */
	size_t points_max;
	/* If `key` is "", omit .raftfs-sync, the directory with the status reports of `raftctl sync`. */
	bool hides_reports;
	/* If not NULL, called with each page of encoded struct past_change before the changes in that page are
	 * processed. */
	void (*preview)(struct reader page, void *ctx);
	void *preview_ctx;
};

#define HISTORY_POINTS_PAGE 128u

/* One page of history points. Their strings are valid until the next cluster_ask(). */
struct history_points {
	struct past_point at[HISTORY_POINTS_PAGE];
	size_t n;
	enum past_listed listed;
};

/* Read one page of consecutive history points, going backwards from the log index `newest`. Errors: those of
 * cluster_wait(). */
[[nodiscard]] int history_read_points(struct cluster *cluster, uint64_t newest,
                                      struct history_points *out);
/* Like history_read_points(), but the nodes may omit the points at which the job or command `source` changed nothing.
 * out->listed says which points the result contains. */
int history_read_points_of(struct cluster *cluster, struct past_source source, uint64_t newest,
                           struct history_points *out);
void history_read_points_ahead(struct cluster *cluster, struct past_source source, uint64_t newest);
/* Read the points that are named snapshots. Errors: those of cluster_wait(). */
[[nodiscard]] int history_read_snapshots(struct cluster *cluster, struct history_points *out);
struct history_step history_step_of(const struct past_point *from, const struct past_point *to);

/* Called for each change. `c` is valid only during the call. The callback may send other operations. If it returns a
 * value other than 0, the reading stops and returns that value. */
typedef int history_change_cb(const struct past_change *c, void *ctx);

/* Call `cb` for each name that differs between the history points q->from and q->to. The order is arbitrary, and a name
 * may be reported twice. Errors: those of cluster_wait(). */
[[nodiscard]] int history_read_changes(struct cluster *cluster, const struct history_query *q,
                                       history_change_cb *cb, void *ctx);

/* Like history_read_changes(), but compares each history point with the next one, so that intermediate versions show
 * up. The newest pair of points comes first. Covers the changes after the log index q->from and up to q->to. */
[[nodiscard]] int history_read_steps(struct cluster *cluster, const struct history_query *q,
                                     history_change_cb *cb, void *ctx);

/* Like history_read_steps(), but also reports the commands whose version of a file was overwritten before the history
 * had kept it (src/store/past/covered.h). Each such command arrives as a past_change without files, just before the
 * change that overwrote it. */
[[nodiscard]] int history_read_covered(struct cluster *cluster, const struct history_query *q,
                                       history_change_cb *cb, void *ctx);

/* Prefetch: send the first requests of the function with the same name, without waiting for the replies (see
 * cluster_send_ahead()). */
void history_read_steps_ahead(struct cluster *cluster, const struct history_query *q);
void history_read_groups_ahead(struct cluster *cluster, const struct history_query *q);
void history_read_covered_ahead(struct cluster *cluster, const struct history_query *q);

/* Call `cb` for each group of changes (what one user command has done), the newest first. Covers the changes after the
 * log index q->from and up to q->to. Errors: those of cluster_wait(). */
[[nodiscard]] int history_read_groups(struct cluster *cluster, const struct history_query *q,
                                      history_group_cb *cb, void *ctx);

#endif
