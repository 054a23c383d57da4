/* Chooses the follower that serves a client's background reads and watches. Stops using that follower if it lags, does
 * not respond, or loses the leader. */
#include "crowd.h"

#define CHOOSE_EVERY_MS 5000u
/* The client stops sending background reads to a follower that leaves a read unanswered for this long. */
#define SILENT_MS 5000u
/* The client stops sending background reads to a follower that lags by this much. */
#define BEHIND_MS 3000u
/* The client chooses a follower for background reads only if the follower's round-trip time is at most 2 * (the
 * leader's round-trip time) + FARTHER_US. */
#define FARTHER_US 20000u

bool crowd_is_at(const struct link *l)
{
	const uint32_t least = l->links->core->opts.crowd_min;

	return l->n_clients >= (least != 0 ? least : WIRE_CROWD_MIN);
}

bool crowd_surrounds(const struct leader *ld)
{
	return ld->target != NULL && crowd_is_at(ld->target);
}

struct link *crowd_follower_for(const struct crowd *cr, const struct client_req *r)
{
	return r->is_background ? cr->follower : NULL;
}

void crowd_leave(struct crowd *cr, const struct link *l)
{
	if (l == NULL || l != cr->follower)
		return;
	for (struct client_req *r = cr->requests->by_id; r != NULL; r = r->hh.next)
		if (r->is_background && r->where == REQ_NOWHERE)
			req_move(r, REQ_OUTBOX);
	cr->follower = NULL;
	cr->choose_at_ms = client_now(cr->core) + CHOOSE_EVERY_MS;
	client_schedule(cr->core);
}

void crowd_note_applied(struct crowd *cr, const struct link *l, uint64_t applied)
{
	if (l != cr->follower)
		return;
	if (applied >= cr->due_index) {
		cr->due_index = l->links->question.seen[WIRE_SEEN_OWN].pos.index;
		cr->due_ms = client_now(cr->core) + BEHIND_MS;
	} else if (client_now(cr->core) >= cr->due_ms) {
		crowd_leave(cr, l);
	}
}

/* Whether the node `l` is usable, and seems to be a follower of the current leader. If the client knows no leader, any
 * usable node qualifies. If `l` last reported a different leader, `l` still qualifies while a status request to `l` is
 * pending. */
static bool may_follow_leader(const struct crowd *cr, const struct link *l)
{
	const struct link *leader = cr->leader->target;

	return l->usable && !l->refuses_reads &&
	       (leader == NULL || (l->id != leader->id &&
	                           (l->leader_id == leader->id || l->asked_ms != CLIENT_NEVER)));
}

static bool is_fit(const struct crowd *cr, const struct link *l)
{
	return may_follow_leader(cr, l) && l->asked_ms == CLIENT_NEVER && l->n_open == 0 &&
	       l->round_trip_us <= 2 * cr->leader->target->round_trip_us + FARTHER_US &&
	       !link_has_had_fault(l);
}

/* Choose a random follower for background reads, among those that pass is_fit(). If none passes, request the status of
 * all nodes, so that the next attempt has fresh data. */
static void choose_follower(struct crowd *cr)
{
	const struct links *ls = cr->leader->links;
	const struct client_shell *sh = &cr->core->shell;
	uint64_t n_fit = 0;

	for (size_t i = 0; i < ls->n; i++)
		if (is_fit(cr, ls->nodes[i]) && sh->random(sh->ctx) % ++n_fit == 0)
			cr->follower = ls->nodes[i];
	for (size_t i = 0; n_fit == 0 && i < ls->n; i++)
		link_ask(ls->nodes[i]);
	cr->due_index = 0;
	cr->choose_at_ms = client_now(cr->core) + CHOOSE_EVERY_MS;
}

static bool is_silent(const struct crowd *cr, const struct link *l)
{
	return l->n_open > 0 && link_limit_at(l, l->progress_ms, SILENT_MS) <= client_now(cr->core);
}

void crowd_work(struct crowd *cr, bool has_background_work)
{
	struct link *l = cr->follower;

	if (l != NULL && cr->targets != cr->leader->targets)
		link_ask(l);
	cr->targets = cr->leader->targets;
	if (l != NULL && (!may_follow_leader(cr, l) || is_silent(cr, l)))
		crowd_leave(cr, l);
	if (cr->follower == NULL && has_background_work && crowd_surrounds(cr->leader) &&
	    cr->choose_at_ms <= client_now(cr->core))
		choose_follower(cr);
}
