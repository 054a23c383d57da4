/* The HTTP server of a node, for people, Prometheus and load balancers:
 *
 *   /            the web page, which shows the state of the cluster (metrics/page.html)
 *   /api/status  the data of the page as JSON. ?since=SECOND&events=MS: only newer data
 *   /metrics     for Prometheus
 *   /health      200 unless the node has failed
 *   /ready       200 if the node knows a leader, otherwise 503 with the reason
 *
 * A node answers at once. web.c is the server, report.c writes /metrics and report_json.c writes
 * /api/status. Its part "overview" is what overview.c has last received from all nodes.
 *
 * Nothing here needs a password, and every local user reaches a loopback address. So no answer may
 * contain keys, values or tokens. */
#ifndef RFS_NODE_WEB_H
#define RFS_NODE_WEB_H

#include "node_priv.h"
#include "../client/survey.h"
#include "../config/page_address.h"
#include "../metrics/history.h"
#include "../metrics/http.h"
#include "../status/facts.h"

/* The state of all nodes. Zeros are a valid, idle overview. */
struct overview {
	struct client *client;          /* NULL while no page is open */
	struct survey *running;         /* NULL: none */
	struct survey *latest, *before; /* the last two finished surveys, or NULL */
	uint64_t wanted_ms;             /* when a page has last asked */
};

struct node_web {
	struct node *node;
	struct http *http; /* NULL: the node could not listen */
	bool retries;      /* to listen, once a second */
	struct overview overview;
	struct rollouts *rollouts;
	uv_timer_t second;
	uint64_t sampled_ms;
	struct history history;
};

/* Write the facts about this node. Also fills `st`, which must begin as zeros. */
void report_own_facts(struct node *n, const struct fact_output *out, struct wire_status *st);
void report_metrics(struct node *n, struct buf *out);
void report_status(struct node_web *w, uint64_t since_s, uint64_t events_after_ms, struct buf *out);

struct rollouts *rollouts_new(struct node *n);
/* Appends nothing while the node is not ready, because its data may then be old. Not for a witness. */
void rollouts_put_metrics(struct rollouts *r, struct buf *out);
/* The same counts for the status page, and a list of the rollouts. Returns JSON's null while the node is not ready,
 * or has no recent scan. The caller frees the result. Not for a witness. */
json_t *rollouts_to_json(struct rollouts *r);
void rollouts_stop(struct rollouts *r); /* also frees it */

/* Keep surveying for a while. Returns false until the first survey has finished. */
bool overview_want(struct overview *o, struct node *n);
/* Call this once a second. It starts the next survey, or stops if no page is open any more. */
void overview_tick(struct overview *o, struct node *n);
void overview_stop(struct overview *o, struct node *n); /* asynchronous: see n->closing */

#endif
