/* The state of all nodes, for the web page. A browser may reach only this node, so this node asks
 * the others, with the code that `raftctl status` uses. It does so only while a page is open.
 * Thread: the loop's thread. */
#ifndef RFS_NODE_OVERVIEW_H
#define RFS_NODE_OVERVIEW_H

#include "../client/survey.h"

struct node;

/* Zeros are a valid, idle overview. */
struct overview {
	struct client *client;          /* NULL while no page is open */
	struct survey *running;         /* NULL: none */
	struct survey *latest, *before; /* the last two finished surveys, or NULL */
	uint64_t wanted_ms;             /* when a page has last asked */
};

/* Keep surveying for a while. Returns false until the first survey has finished. */
bool overview_want(struct overview *o, struct node *n);
/* Call this once a second. It starts the next survey, or stops if no page is open any more. */
void overview_tick(struct overview *o, struct node *n);
void overview_stop(struct overview *o, struct node *n); /* asynchronous: see n->closing */

#endif
