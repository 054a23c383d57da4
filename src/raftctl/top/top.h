/* The parts of `raftctl top`: gather.c asks the nodes, print.c formats what they have said, and screen.c shows it on a
 * terminal. */
#ifndef RFS_RAFTCTL_TOP_TOP_H
#define RFS_RAFTCTL_TOP_TOP_H

#include <jansson.h>
#include "../../activity/summary.h"
#include "../../cluster/nodes.h"
#include "../core/terminal.h"

/* ---- gather.c ---- */

enum top_node_state {
	TOP_NODE_ASKED,
	TOP_NODE_ANSWERED,
	TOP_NODE_SILENT,
	TOP_NODE_WITHOUT_DATA, /* damaged, or not caught up yet */
};

struct top_node {
	raft_id id;
	char host[ACTIVITY_HOST_BYTES];
	enum top_node_state state;
	struct buf report;
};

/* One question to all nodes but the witness. It begins as zeros. */
struct top_round {
	struct top_node nodes[SURVEY_NODES_MAX];
	size_t n_nodes, n_answered;
	struct rfs_err refusal; /* if its code is set, the nodes refuse this client */
	struct summary summary; /* borrows the reports */
};

/* Ask the nodes of the finished survey `s`. `r` must stay in place until the client has answered or is closed. */
void top_round_begin(struct top_round *r, struct cluster *c, const struct survey *s);
bool top_round_is_pending(const struct top_round *r);
/* Add the answers to r->summary. */
void top_round_end(struct top_round *r);
void top_round_free(struct top_round *r);

/* ---- print.c ---- */

extern const char *const top_order_names[SUMMARY_ORDERS];

/* Append the tables of r->summary, with at most `rows_max` rows each. */
void top_put_text(struct buf *out, const struct top_round *r, const struct terminal *t,
                  size_t rows_max);
json_t *top_json(const struct top_round *r, size_t rows_max);

/* ---- screen.c ---- */

#define TOP_SURVEY_MS 1000u
#define TOP_GRACE_MS  300u /* for the other nodes, after the first has answered the survey */

/* Refresh the terminal until the user quits. Returns false at once if the terminal cannot move its cursor. */
bool top_run_screen(struct ctl *ctl, enum summary_order order, size_t rows_max);

#endif
