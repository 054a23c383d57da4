/* The queue of a lock or an election: where the key of a waiter stands, and how it is removed if the
 * client stops waiting. waiter.revision is 0 until the waiter has found another key before its own. */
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
 * key is removed. */
void queue_enter(struct waiter *w);

#endif
