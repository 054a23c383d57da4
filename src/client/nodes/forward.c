/* Chooses the node that forwards to the leader, and decides how long. */
#include "forward.h"

#include <errno.h>
#include <string.h>
#include "crowd.h"

/* If the client cannot reach the leader for this time, it sends requests through another node. */
#define CLIENT_DIRECT_MS 200u
/* If the leader does not answer through a forwarding node in this time, try the next node. */
#define CLIENT_FORWARD_MS 1000u
/* Forwarding costs two more handshakes. In a crowd, the leader may only be busy with those of others. So the client
 * tries it only after this time, and only this often through each node. */
#define CLIENT_CROWD_MS 3000u

static uint64_t unreachable_at(const struct link *l)
{
	return l->up ? link_silent_at(l) : link_limit_at(l, l->down_ms, CLIENT_DIRECT_MS);
}

/* Choose a node that forwards messages to the leader. It must answer, and know a leader that this
 * client cannot reach. If there are several, take the one that was chosen longest ago. Returns NULL
 * if there is none; *due_ms is then the time for the next search. */
static struct link *choose_forwarder(const struct leader *ld, uint64_t *due_ms)
{
	uint64_t now = client_now(ld->core);
	struct link *best = NULL;

	*due_ms = CLIENT_NEVER;
	if (ld->core->opts.only_given_nodes)
		return NULL;
	for (size_t i = 0; i < ld->links->n; i++) {
		struct link *l = ld->links->nodes[i], *leader;
		uint64_t at;

		if (!l->usable || l->leader_id == 0 || l->leader_id == l->id ||
		    link_silent_at(l) <= now)
			continue;
		leader = link_find(ld->links, l->leader_id, "", 0);
		at = leader != NULL ? unreachable_at(leader) : 0;
		if (leader != NULL && !leader->up && crowd_is_at(l))
			at = max_u64(at, max_u64(leader->down_ms, l->forward_ms) + CLIENT_CROWD_MS);
		if (leader != NULL && link_needs_detour(leader) && !link_has_had_fault(l))
			at = 0;
		if (at > now)
			*due_ms = min_u64(*due_ms, at);
		else if (best == NULL || l->forward_ms < best->forward_ms)
			best = l;
	}
	return best;
}

static void dial_through(const struct leader *ld, struct link *node)
{
	struct link *f = &ld->links->forward;

	node->forward_ms = client_now(ld->core);
	f->id = 0; /* id of the leader, not known yet */
	f->through = node->id;
	f->port = node->port;
	memcpy(f->host, node->host, sizeof(f->host));
	memcpy(f->address, node->address, sizeof(f->address));
	link_dial(f);
}

/* Whether the client has no direct connection on which the leader answers reliably. */
static bool needs_forwarding(const struct leader *ld)
{
	return ld->target == NULL || ld->target == &ld->links->forward ||
	       link_silent_at(ld->target) <= client_now(ld->core) || link_needs_detour(ld->target);
}

/* Whether to keep the forwarded connection: it is needed, and the leader may still answer on it. */
static bool should_keep_forward(const struct leader *ld)
{
	const struct link *f = &ld->links->forward;

	return needs_forwarding(ld) && (ld->target == f || !f->up || f->asked_ms != CLIENT_NEVER);
}

/* Returns the time when the client closes links.forward if the leader does not answer through it. */
static uint64_t give_up_at(const struct leader *ld)
{
	const struct link *f = &ld->links->forward;
	uint64_t since_ms = f->heard_ms > f->dialed_ms ? f->heard_ms : f->dialed_ms;

	if (f->up && f->asked_ms == CLIENT_NEVER)
		return CLIENT_NEVER;
	return link_give_up_at(f, f->up && f->asked_ms > since_ms ? f->asked_ms : since_ms,
	                       CLIENT_FORWARD_MS);
}

/* The leader's direct answer may have come in the middle of a transfer, or while the link was unreliable. */
static void retry_direct_link(const struct leader *ld)
{
	struct link *l = link_find(ld->links, ld->target->id, "", 0);

	if (l != NULL && (ld->target->quality.progress_ms != 0 || link_has_had_fault(l)) &&
	    !link_is_moving(ld->target) &&
	    client_now(ld->core) - l->last_asked_ms >= CLIENT_FORWARD_MS)
		link_ask(l);
}

bool forward_work(const struct leader *ld, struct rfs_err *why)
{
	struct link *f = &ld->links->forward, *node;
	uint64_t due_ms;

	if (ld->core->closing != CLOSE_NOT)
		return false;
	if (f->conn == NULL) {
		node = needs_forwarding(ld) && f->dial_at_ms <= client_now(ld->core)
		               ? choose_forwarder(ld, &due_ms)
		               : NULL;
		if (node != NULL)
			dial_through(ld, node);
		return false;
	}
	if (ld->target == f)
		retry_direct_link(ld);
	if (give_up_at(ld) > client_now(ld->core))
		return !should_keep_forward(ld);
	(void)rfs_err_set(why, -ETIMEDOUT, "the leader does not answer within %u ms",
	                  CLIENT_FORWARD_MS);
	/* Restart the time limit for the leader's answer, or the next turn would close the connection
	 * again. */
	f->dialed_ms = client_now(ld->core);
	return true;
}

uint64_t forward_due(const struct leader *ld)
{
	const struct link *f = &ld->links->forward;
	uint64_t due_ms;

	if (ld->core->closing != CLOSE_NOT)
		return CLIENT_NEVER;
	if (f->conn != NULL)
		return give_up_at(ld);
	if (!needs_forwarding(ld))
		return link_silent_at(ld->target);
	if (choose_forwarder(ld, &due_ms) != NULL)
		return f->dial_at_ms;
	return due_ms;
}
