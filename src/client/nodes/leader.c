/* Finds the leader by asking the nodes for their status. The node that requests are sent to is the `target`
 * (leader.h). */
#include "leader.h"

#include "../../base/log.h"
#include "../../model/op_table.h"

/* The interval at which the client asks all nodes who leads. While no leader is known, it is
 * CLIENT_ASK_MS for the first CLIENT_ASK_FAST_MS, then CLIENT_ASK_SLOW_MS, and CLIENT_ASK_IDLE_MS
 * if no request is waiting. While the known leader does not answer, it is CLIENT_ASK_DOUBT_MS. */
#define CLIENT_ASK_MS       25u
#define CLIENT_ASK_SLOW_MS  250u
#define CLIENT_ASK_IDLE_MS  1000u
#define CLIENT_ASK_DOUBT_MS 100u
#define CLIENT_ASK_FAST_MS  2000u

/* After a slow status reply, the client waits this many round trips before it asks that node again, but at most
 * CLIENT_PAUSE_MS_MAX. */
#define CLIENT_PAUSE_ROUND_TRIPS 8u
#define CLIENT_PAUSE_MS_MAX      2000u

/* If no leader is known for this long, the client accepts a leader of an older term, because the cluster may have been
 * created anew. */
#define CLIENT_OLD_CLAIM_MS 500u

/* ---- asking nodes for the leader ---- */

static void ask_all_now(struct leader *ld)
{
	ld->ask_at_ms = client_now(ld->core);
	client_schedule(ld->core);
}

/* Returns the time at which the leader will count as silent, unless it answers a request before then. */
static uint64_t target_silent_at(const struct leader *ld)
{
	return ld->target != NULL && ld->target->n_open > 0
	               ? link_limit_at(ld->target, ld->target->progress_ms, CLIENT_DOUBT_MS)
	               : CLIENT_NEVER;
}

static bool is_target_silent(const struct leader *ld, struct leader_need need)
{
	return target_silent_at(ld) <= client_now(ld->core) || need.in_doubt;
}

static uint64_t ask_interval_ms(const struct leader *ld, struct leader_need need)
{
	if (ld->target != NULL)
		return CLIENT_ASK_DOUBT_MS;
	if (ld->requests->by_id == NULL && !need.is_waiting)
		return CLIENT_ASK_IDLE_MS;
	return client_now(ld->core) - ld->no_target_since_ms < CLIENT_ASK_FAST_MS
	               ? CLIENT_ASK_MS
	               : CLIENT_ASK_SLOW_MS;
}

/* Request the status of node `l`, but pause after a slow reply, because the status replies alone could saturate a slow
 * link. The exception is a node that has just announced that it is the new leader: ask that node without a pause. */
static void ask_sparingly(const struct leader *ld, struct link *l)
{
	const uint64_t took_ms = l->round_trip_us / 1000;
	const uint64_t pause_ms = min_u64(CLIENT_PAUSE_ROUND_TRIPS * took_ms, CLIENT_PAUSE_MS_MAX);

	if (took_ms < CLIENT_ASK_DOUBT_MS / 2 || (l->leader_id == l->id && l != ld->target) ||
	    client_now(ld->core) >= l->last_asked_ms + pause_ms)
		link_ask(l);
}

void leader_work(struct leader *ld, struct leader_need need)
{
	uint64_t now = client_now(ld->core), next_ms = now + ask_interval_ms(ld, need);

	if (ld->core->closing != CLOSE_NOT || (ld->target != NULL && !is_target_silent(ld, need)))
		return;
	/* A new request may have shortened the interval. If so, ask earlier than planned. */
	if (ld->ask_at_ms > next_ms)
		ld->ask_at_ms = next_ms;
	if (ld->ask_at_ms > now)
		return;
	for (size_t i = 0; i < ld->links->n; i++)
		ask_sparingly(ld, ld->links->nodes[i]);
	ask_sparingly(ld, &ld->links->forward);
	ld->ask_at_ms = next_ms;
}

uint64_t leader_due(const struct leader *ld, struct leader_need need)
{
	if (ld->core->closing != CLOSE_NOT)
		return CLIENT_NEVER;
	return ld->target == NULL || is_target_silent(ld, need) ? ld->ask_at_ms
	                                                        : target_silent_at(ld);
}

/* Another node says that node `id` leads. Connect to node `id` and ask for its status. */
static void follow_hint(struct leader *ld, raft_id id, const char *address)
{
	struct link *l = link_learn(ld->links, id, address);

	if (l == NULL || ld->target != NULL)
		return;
	ld->links->hinted = l;
	if (!l->up)
		link_dial_soon(l);
	else if (l->last_asked_ms + CLIENT_ASK_MS <= client_now(ld->core))
		link_ask(l);
}

/* ---- choosing the node that gets the requests ---- */

/* Send all requests that the new leader does not have yet, in their original order. */
static void resend_all(struct leader *ld, const struct link *l)
{
	struct client_req *r, *next;

	HASH_ITER (hh, ld->requests->by_id, r, next) {
		if (r->where == REQ_PARKED)
			continue;
		if (req_is_open(r, l) || r->waits_at == l)
			req_move(r, REQ_NOWHERE);
		else
			req_move(r, REQ_OUTBOX);
	}
}

static void set_target(struct leader *ld, struct link *l, uint64_t term)
{
	log_debug("node %llu %s is the leader in term %llu", (unsigned long long)l->id, l->address,
	          (unsigned long long)term);
	ld->target = l;
	ld->lagging = NULL;
	ld->targets++;
	ld->check_again_ms = 0;
	ld->links->hinted = NULL;
	ld->term = term;
	ld->heard_ms = client_now(ld->core);
	ld->links->conn_error[0] = '\0';
	l->progress_ms = client_now(ld->core);
	l->retry_span_ms = 0;
	resend_all(ld, l);
	client_schedule(ld->core);
}

/* Requests do not time out while the lagging leader catches up, just as while a leader applies one long entry. */
static void note_lagging(struct leader *ld, struct link *l, raft_index applied)
{
	struct client_req *r, *next;

	if (ld->lagging == l && applied > ld->lagging_applied)
		ld->busy_ms = client_now(ld->core);
	ld->lagging_applied = applied;
	if (!l->usable || l == ld->lagging || (ld->lagging != NULL && link_is_forwarded(l)))
		return;
	ld->lagging = l;
	HASH_ITER (hh, ld->requests->by_id, r, next) {
		if (fs_op_is_held_renewal(r->op))
			req_move(r, REQ_OUTBOX);
	}
}

static void forget_lagging(struct leader *ld, const struct link *l)
{
	if (ld->lagging == l)
		ld->lagging = NULL;
}

static void drop_target(struct leader *ld)
{
	ld->target = NULL;
	ld->no_target_since_ms = client_now(ld->core);
}

/* Whether to replace the current connection to the leader by `l`, which reaches the same leader. A direct connection is
 * better than a forwarded one, as long as it works. But do not switch during a slow transfer, because the transfer
 * would have to start over. */
static bool is_better_link(const struct leader *ld, const struct link *l)
{
	if (link_is_forwarded(l))
		return link_silent_at(ld->target) <= client_now(ld->core) ||
		       link_needs_detour(ld->target);
	return link_is_forwarded(ld->target) && !link_is_moving(ld->target) &&
	       !link_needs_detour(l);
}

/* Decide whether the client accepts node `l`, which says that it leads in `term`, and sends its requests there. */
static void handle_leader_claim(struct leader *ld, struct link *l, uint64_t term)
{
	uint64_t now = client_now(ld->core);

	if (l == ld->target) {
		ld->term = term > ld->term ? term : ld->term;
		/* If the term has risen, client_turn() must end the cache lease. */
		client_schedule(ld->core);
		return;
	}
	if (!l->usable || ld->core->closing != CLOSE_NOT)
		return;
	/* The node that was to forward messages to the leader has become the leader itself. Do not send requests on the
	 * forwarding connection, because the client also has a direct connection to this node. */
	if (link_is_forwarded(l) && l->id == l->through)
		return;
	/* Accept a leader of a newer term. A term has only one leader, so a claim for the known term means that the
	 * known leader is reachable again. A claim for an older term normally comes from a deposed leader. Accept that
	 * claim only after CLIENT_OLD_CLAIM_MS without a leader: the cluster may have been created anew, which restarts
	 * the terms. */
	if (term > ld->term ||
	    (ld->target == NULL &&
	     (term == ld->term || now - ld->no_target_since_ms >= CLIENT_OLD_CLAIM_MS)) ||
	    (ld->target != NULL && term == ld->term && is_better_link(ld, l)))
		set_target(ld, l, term);
}

void leader_refused(struct leader *ld, struct link *l, raft_id leader, const char *leader_address)
{
	forget_lagging(ld, l);
	if (ld->target == l) {
		drop_target(ld);
		ld->ask_at_ms = client_now(ld->core) + CLIENT_ASK_MS;
	}
	ld->links->hinted = NULL;
	if (leader != 0 && leader != l->id)
		follow_hint(ld, leader, leader_address);
	client_schedule(ld->core);
}

/* ---- events of connections ---- */

void leader_link_lost(struct leader *ld, const struct link *l)
{
	forget_lagging(ld, l);
	if (ld->target != l)
		return;
	drop_target(ld);
	ask_all_now(ld);
}

void leader_choose_again(struct leader *ld)
{
	ld->outdated_id = ld->core->last_id;
	drop_target(ld);
	ask_all_now(ld);
}

/* Whether the status `st` confirms that the node has applied everything that this client has seen (seen.h). A status
 * with id 0 confirms nothing, because a new leader sends that status to all clients without being asked. */
static bool is_checked(const struct leader *ld, const struct link *l, const struct wire_status *st)
{
	bool has_seen = false;

	if (l == ld->target)
		return st->seen.verdict != WIRE_SEEN_DIFFERS;
	for (size_t i = 0; i < WIRE_SEEN_KINDS; i++)
		has_seen = has_seen || ld->links->question.seen[i].pos.index != 0;
	return st->seen.verdict == WIRE_SEEN_FITS && (!has_seen || st->id > ld->outdated_id);
}

/* Schedule another status request to the leader `l`, which has not yet confirmed that it has everything that this
 * client has seen (seen.h). Retry quickly at first: a new leader catches up in a moment, and it delays all changes
 * until each mount has contacted it. */
static void check_again(struct leader *ld, struct link *l, const struct wire_status *st)
{
	if (ld->target != NULL && (ld->target == l || st->term > ld->term))
		drop_target(ld);
	if (st->seen.verdict == WIRE_SEEN_AHEAD && ld->target == NULL && st->term >= ld->term)
		note_lagging(ld, l, st->applied);
	else if (st->id != 0)
		forget_lagging(ld, l);
	if (st->id == 0)
		ld->check_again_ms = 0;
	ld->ask_at_ms = min_u64(ld->ask_at_ms, client_now(ld->core) + ld->check_again_ms);
	ld->check_again_ms = min_u64(ld->check_again_ms * 3 / 2 + 2, CLIENT_ASK_SLOW_MS);
	client_schedule(ld->core);
}

void leader_take_status(struct leader *ld, struct link *l, const struct wire_status *st)
{
	if (st->leader_id != 0 && st->leader_id == l->id) {
		if (is_checked(ld, l, st))
			handle_leader_claim(ld, l, st->term);
		else
			check_again(ld, l, st);
		if (st->is_busy && st->term >= ld->term)
			ld->busy_ms = client_now(ld->core);
		return;
	}
	forget_lagging(ld, l);
	if (ld->target == l && st->term >= ld->term) {
		drop_target(ld);
		ask_all_now(ld);
	}
	if (st->term < ld->term)
		return;
	ld->links->hinted = NULL;
	if (st->leader_id != 0)
		follow_hint(ld, st->leader_id, st->leader_address);
}

uint64_t leader_restart_ms(const struct leader *ld)
{
	switch (ld->core->opts.timeouts) {
	case TIMEOUTS_COUNT_SILENCE: return max_u64(ld->busy_ms, links_progress_ms(ld->links));
	case TIMEOUTS_SKIP_LONG_ENTRIES: return ld->busy_ms;
	case TIMEOUTS_STRICT: break;
	}
	return 0;
}
