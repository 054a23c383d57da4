/* Chooses the node that answers reads with read=local, and chooses another one when that node is silent, lags, or has
 * lost the leader. */
#include "nearest.h"

#include "../../base/log.h"

/* The shortest pause between two status requests to a node that seems slow. */
#define ASK_AGAIN_MS 1000u
/* Stop using a node that lacks a state that the client has seen, or knows no leader, for this long. It may be cut off from the
 * leader, or removed from the cluster. */
#define LAG_MS_MAX 1000u
/* A node that is cut off keeps answering, and only its status shows that. While the node answers reads, the client asks
 * for its status this often. */
#define CHECK_MS 2000u
/* An election takes less time. */
#define WARN_AFTER_MS 5000u
/* A node that has failed local reads may still answer status requests fastest, so it ranks last for this long. */
#define AVOID_MS 5000u

bool nearest_answers(const struct nearest *n, const struct client_req *r)
{
	return n->core->opts.read_local && !r->needs_leader && !fs_op_is_write(r->op->kind) &&
	       !fs_op_has(r->op->kind, FS_NEVER_STALE);
}

static uint64_t delay_us_of(const struct link *l)
{
	return l->round_trip_us + l->disk_lag_us;
}

static bool is_better(const struct nearest *n, const struct link *l, const struct link *other)
{
	const uint64_t now_ms = client_now(n->core);

	if (l->avoided_until_ms > now_ms || other->avoided_until_ms > now_ms)
		return l->avoided_until_ms < other->avoided_until_ms;
	return delay_us_of(l) < delay_us_of(other);
}

static bool can_answer(const struct link *l)
{
	return l->usable && !l->refuses_reads && l->round_trip_us != 0;
}

static void set_nearest(struct nearest *n, struct link *l)
{
	n->link = l;
	n->lags_since_ms = n->unled_since_ms = 0;
	n->has_warned = false;
}

struct link *nearest_choose(struct nearest *n)
{
	if (n->link != NULL)
		return n->link;
	for (size_t i = 0; i < n->links->n; i++) {
		struct link *l = n->links->nodes[i];

		if (can_answer(l) && (n->link == NULL || is_better(n, l, n->link)))
			set_nearest(n, l);
	}
	return n->link;
}

/* Requeue the reads that node `l` has not answered, so that they are sent to another node. */
static void take_back_reads(struct nearest *n, struct link *l)
{
	struct client_req *r, *next;

	HASH_ITER (hh, n->requests->by_id, r, next) {
		if (nearest_answers(n, r) && req_clear_open(r, l))
			req_move(r, REQ_OUTBOX);
	}
}

static void ask_again(struct nearest *n, struct link *l)
{
	if (client_now(n->core) - l->last_asked_ms >= ASK_AGAIN_MS)
		link_ask(l);
}

void nearest_note_index(struct nearest *n, struct link *l, uint64_t index)
{
	if (l == n->link && index != 0 && index >= n->index_seen)
		n->lags_since_ms = 0;
	if (l == n->link && client_now(n->core) - l->last_asked_ms >= CHECK_MS)
		link_ask(l);
	n->index_seen = max_u64(n->index_seen, index);
}

/* Returns the best node that knows a leader, or NULL. */
static struct link *find_led_node(const struct nearest *n)
{
	const uint64_t now_ms = client_now(n->core);
	struct link *best = NULL;

	for (size_t i = 0; i < n->links->n; i++) {
		struct link *l = n->links->nodes[i];

		if (can_answer(l) && l->leader_id != 0 && link_silent_at(l) > now_ms &&
		    l->avoided_until_ms <= now_ms && (best == NULL || is_better(n, l, best)))
			best = l;
	}
	return best;
}

void nearest_take_status(struct nearest *n, struct link *l)
{
	const uint64_t now_ms = client_now(n->core);
	struct link *led;

	if (l != n->link)
		return;
	if (l->leader_id != 0) {
		n->unled_since_ms = 0;
		n->has_warned = false;
		return;
	}
	if (n->unled_since_ms == 0)
		n->unled_since_ms = now_ms;
	led = now_ms - n->unled_since_ms >= LAG_MS_MAX ? find_led_node(n) : NULL;
	client_schedule(n->core);
	if (led != NULL) {
		log_warn("node %llu has lost the leader, or was removed: reading from node %llu "
		         "instead",
		         (unsigned long long)l->id, (unsigned long long)led->id);
		take_back_reads(n, l);
		set_nearest(n, led);
		return;
	}
	if (!n->has_warned && now_ms - n->unled_since_ms >= WARN_AFTER_MS) {
		log_warn("node %llu has lost the leader, or was removed, and no other node is "
		         "current: "
		         "reads return old data. Run 'raftctl doctor'",
		         (unsigned long long)l->id);
		n->has_warned = true;
	}
	for (size_t i = 0; i < n->links->n; i++)
		ask_again(n, n->links->nodes[i]);
}

void nearest_link_lost(struct nearest *n, const struct link *l)
{
	if (n->link == l)
		n->link = NULL;
}

static uint64_t silent_at_ms(const struct link *l)
{
	return l != NULL && l->n_open > 0 ? link_limit_at(l, l->progress_ms, CLIENT_DOUBT_MS)
	                                  : CLIENT_NEVER;
}

/* Returns when to ask the nearest node again whether it has found a leader. */
static uint64_t ask_at_ms(const struct nearest *n)
{
	if (n->link == NULL || n->unled_since_ms == 0 || !n->link->up ||
	    n->link->asked_ms != CLIENT_NEVER)
		return CLIENT_NEVER;
	return n->link->last_asked_ms + ASK_AGAIN_MS;
}

uint64_t nearest_due(const struct nearest *n)
{
	return min_u64(ask_at_ms(n), silent_at_ms(n->link));
}

void nearest_leave(struct nearest *n)
{
	struct link *l = n->link;

	n->link = NULL;
	l->round_trip_us = 0;
	l->avoided_until_ms = client_now(n->core) + AVOID_MS;
	link_ask(l);
}

void nearest_note_lag(struct nearest *n)
{
	struct link *l = n->link;

	if (n->lags_since_ms == 0)
		n->lags_since_ms = client_now(n->core);
	if (client_now(n->core) - n->lags_since_ms >= LAG_MS_MAX) {
		nearest_leave(n);
		return;
	}
	if (l->disk_lag_us != 0)
		n->link = NULL;
	ask_again(n, l);
}

void nearest_work(struct nearest *n)
{
	const uint64_t now_ms = client_now(n->core);

	if (ask_at_ms(n) <= now_ms)
		link_ask(n->link);
	if (silent_at_ms(n->link) <= now_ms) {
		take_back_reads(n, n->link);
		nearest_leave(n);
	}
}
