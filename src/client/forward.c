/* Reach the leader through another node while it cannot be reached directly, for instance because
 * of a firewall.
 *
 * The client opens a second connection, c->forward, to a node that it can reach. In its hello
 * message, the client asks this node to forward everything to the leader (src/node/forward.c). From
 * then on the leader answers on this connection, and the client uses it like any other link: the
 * leader's status makes it the target (route.c), and all unanswered requests are sent there, with
 * the same sequence numbers.
 *
 * Meanwhile the client keeps trying to connect to the leader directly. When that works, the direct
 * connection becomes the target, and c->forward is closed. */
#include <errno.h>
#include <string.h>
#include "client_priv.h"

bool link_is_forwarded(const struct link *l)
{
	return l == &l->client->forward;
}

uint64_t link_silent_at(const struct link *l)
{
	uint64_t since_ms = l->asked_ms > l->heard_ms ? l->asked_ms : l->heard_ms;

	return l->asked_ms == CLIENT_NEVER ? CLIENT_NEVER : since_ms + CLIENT_DOUBT_MS;
}

static uint64_t unreachable_at(const struct link *l)
{
	return l->up ? link_silent_at(l) : l->down_ms + CLIENT_DIRECT_MS;
}

/* Choose a node that forwards messages to the leader. It must answer, and know a leader that this
 * client cannot reach. If there are several, take the one that was chosen longest ago. Returns NULL
 * if there is none; *due_ms is then the time for the next search. */
static struct link *choose_forwarder(struct client *c, uint64_t *due_ms)
{
	uint64_t now = client_now(c);
	struct link *best = NULL;

	*due_ms = CLIENT_NEVER;
	if (c->opts.only_given_nodes)
		return NULL;
	for (size_t i = 0; i < c->n_links; i++) {
		struct link *l = c->links[i], *leader;
		uint64_t at;

		if (!l->usable || l->leader_id == 0 || l->leader_id == l->id ||
		    link_silent_at(l) <= now)
			continue;
		leader = link_find(c, l->leader_id, "", 0);
		at = leader != NULL ? unreachable_at(leader) : 0;
		if (at > now)
			*due_ms = client_earlier(*due_ms, at);
		else if (best == NULL || l->forward_ms < best->forward_ms)
			best = l;
	}
	return best;
}

static void dial_through(struct client *c, struct link *node)
{
	struct link *f = &c->forward;

	node->forward_ms = client_now(c);
	f->id = 0; /* id of the leader, not known yet */
	f->through = node->id;
	f->port = node->port;
	memcpy(f->host, node->host, sizeof(f->host));
	memcpy(f->address, node->address, sizeof(f->address));
	c->forward_identity = c->identity;
	c->forward_identity.forward = true;
	link_dial(f);
}

/* Whether the client has no direct connection on which the leader answers. */
static bool needs_forwarding(const struct client *c)
{
	return c->target == NULL || c->target == &c->forward ||
	       link_silent_at(c->target) <= client_now(c);
}

/* Whether to keep the forwarded connection: it is needed, and the leader may still answer on it. */
static bool should_keep_forward(const struct client *c)
{
	const struct link *f = &c->forward;

	return needs_forwarding(c) && (c->target == f || !f->up || f->asked_ms != CLIENT_NEVER);
}

/* Returns the time when the client closes c->forward if the leader does not answer through it. */
static uint64_t give_up_at(const struct client *c)
{
	const struct link *f = &c->forward;
	uint64_t since_ms = f->heard_ms > f->dialed_ms ? f->heard_ms : f->dialed_ms;

	if (f->up && f->asked_ms == CLIENT_NEVER)
		return CLIENT_NEVER;
	return (f->up && f->asked_ms > since_ms ? f->asked_ms : since_ms) + CLIENT_FORWARD_MS;
}

void forward_work(struct client *c)
{
	struct link *f = &c->forward, *node;
	struct rfs_err err = {0};
	uint64_t due_ms;

	if (c->closing != CLOSE_NOT)
		return;
	if (f->conn == NULL) {
		node = needs_forwarding(c) && f->dial_at_ms <= client_now(c)
		               ? choose_forwarder(c, &due_ms)
		               : NULL;
		if (node != NULL)
			dial_through(c, node);
	} else if (give_up_at(c) <= client_now(c)) {
		(void)rfs_err_set(&err, -ETIMEDOUT, "the leader does not answer within %u ms",
		                  CLIENT_FORWARD_MS);
		link_restart(f, &err);
		/* Restart the time limit for the leader's answer, or the next turn would close the
		 * connection again. */
		f->dialed_ms = client_now(c);
	} else if (!should_keep_forward(c)) {
		link_restart(f, &err);
	}
}

uint64_t forward_due(struct client *c)
{
	const struct link *f = &c->forward;
	uint64_t due_ms;

	if (c->closing != CLOSE_NOT)
		return CLIENT_NEVER;
	if (f->conn != NULL)
		return give_up_at(c);
	if (!needs_forwarding(c))
		return link_silent_at(c->target);
	if (choose_forwarder(c, &due_ms) != NULL)
		return f->dial_at_ms;
	return due_ms;
}
