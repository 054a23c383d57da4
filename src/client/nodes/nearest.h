/* With client_opts.read_local, reads that need no leader (*local reads*) go to the node that answers fastest. */
#ifndef RFS_CLIENT_NEAREST_H
#define RFS_CLIENT_NEAREST_H

#include "../links/request.h"

struct nearest {
	struct client_core *core;
	struct links *links;
	struct requests *requests;
	struct link *link;   /* the node that answers local reads; NULL: not chosen yet */
	uint64_t index_seen; /* highest applied index in any reply; local reads must not be older */
	/* Since when `link` has been refusing reads because it is behind `index_seen`; 0: it is not refusing them. */
	uint64_t lags_since_ms;
	uint64_t unled_since_ms; /* since when `link` has reported no leader; 0: it knows one */
	bool has_warned;         /* about that */
};

bool nearest_answers(const struct nearest *n, const struct client_req *r);
/* Returns the node for local reads: the one that answered a status request fastest. The client keeps this node until it
 * fails, because switching can delay reads. Another node may lack changes that the client has already seen, and refuses
 * the client's reads until it has applied them. */
struct link *nearest_choose(struct nearest *n);
/* Record that node `l` has answered from its state at log index `index`. Later local reads must not be older. */
void nearest_note_index(struct nearest *n, struct link *l, uint64_t index);
/* Call this after link_take_status(). If the nearest node has no leader and another node has one, local reads move to
 * that node. */
void nearest_take_status(struct nearest *n, struct link *l);
void nearest_link_lost(struct nearest *n, const struct link *l);
/* Stop sending local reads to the nearest node. That node can be chosen again once it has replied to a status request,
 * but other nodes are preferred for a while. */
void nearest_leave(struct nearest *n);
/* Call this when the nearest node is missing a change that the client has seen. If that node reports a slow disk, or
 * does not catch up, the client chooses the node for local reads again. */
void nearest_note_lag(struct nearest *n);
void nearest_work(struct nearest *n);
uint64_t nearest_due(const struct nearest *n);

#endif
