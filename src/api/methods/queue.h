/* The queue of a lock or an election: where the key of a waiter stands, and how it is removed if the
 * client stops waiting. waiter.revision is 0 until the waiter has found another key before its own.
 *
 * Requests with the same lease share a key, and their steps can reach the log in any order. So a
 * canceled request removes the key only if no other request can have got the lock with it:
 * - the request has created the key behind another one, and the key was not written since; or
 * - the request has written the key last, and an older key still exists.
 * For the first rule, a request must write a key that has ever waited before it answers with it. */
#ifndef RFS_API_QUEUE_H
#define RFS_API_QUEUE_H

#include "waiters.h"

#define QUEUE_PLACE_STEPS 2u

struct queue_place {
	bool has_key, is_first;
	struct etcd_key key, other;
	uint64_t n_keys; /* in the whole queue */
};

struct etcd_range queue_own_key(const struct waiter *w);
/* Append the steps that find the own key, and the key before it; or the first key, if w->revision is 0. */
void queue_add_place_steps(const struct waiter *w, struct buf *steps);
/* Parse a result that ends with these steps. `p` points into it. false: it has no data. */
bool queue_parse_place(const struct fs_result *result, struct queue_place *p);

/* Call this when the key is sent to the leader. If the call ends while w->is_queued is still set, the
 * key is removed by the rules above. */
void queue_enter(struct waiter *w);

#endif
