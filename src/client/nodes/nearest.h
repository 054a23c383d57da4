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
	uint64_t lags_since_ms; /* since when `link` has refused reads as too new; 0: it does not */
	/* The node that has told the client of the latest commit, or NULL. The nearest node learns of that commit a
	 * little later, so local reads go to `ahead` until `ahead_until_ms`. */
	struct link *ahead;
	uint64_t ahead_until_ms;
};

bool nearest_answers(const struct nearest *n, const struct client_req *r);
/* Returns the node for local reads: the one that answered a status request fastest. The client keeps this node until it
 * fails, because switching can delay reads. Another node may lack changes that the client has already seen, and refuses
 * the client's reads until it has applied them. */
struct link *nearest_choose(struct nearest *n);
/* Record that node `l` has answered `r` from its state at log index `index`. Later local reads must not be older. */
void nearest_note_index(struct nearest *n, struct link *l, const struct client_req *r,
                        uint64_t index);
void nearest_link_lost(struct nearest *n, const struct link *l);
/* Stop sending local reads to the nearest node. It can be chosen again once it has answered a status request, but
 * others come first for a while. */
void nearest_leave(struct nearest *n);
/* Call this when the nearest node lacks a change that the client has seen. If that node reports a slow disk, or
 * does not catch up, the client selects the node for local reads anew. */
void nearest_note_lag(struct nearest *n);
void nearest_work(struct nearest *n);
uint64_t nearest_due(const struct nearest *n);

#endif
