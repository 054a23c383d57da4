/* client_choose(): send every request to one node first.
 *
 * The chosen node asks the leader for the current commit index, and then answers reads from its own
 * state. It refuses changes, unless it leads. A request that the node refuses or does not answer is
 * sent to the leader, and counted in client_info.passed_on. */
#ifndef RFS_CLIENT_CHOSEN_NODE_H
#define RFS_CLIENT_CHOSEN_NODE_H

#include "../links/request.h"

struct chosen {
	struct client_core *core;
	struct requests *requests;
	struct link *link; /* NULL: no node is chosen */
	/* The number of requests that went to the leader because the chosen node refused them or did not answer. */
	uint64_t passed_on;
	char passed_on_why[80];
};

void chosen_set(struct chosen *ch, struct link *l);
/* Returns the chosen node (client_choose()) if this request must be sent to it; otherwise NULL. */
struct link *chosen_for(const struct chosen *ch, const struct client_req *r);
/* The chosen node has refused this request: send it to the leader. `leader`: the id of the leader,
 * according to the chosen node; 0: it knows none. */
void chosen_refused(struct chosen *ch, struct client_req *r, raft_id leader);
void chosen_work(struct chosen *ch);
uint64_t chosen_due(const struct chosen *ch);

#endif
