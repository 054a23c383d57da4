/* Forwards the messages of clients that cannot reach the leader.
 *
 * Such a client connects to any node, and asks for the leader in its hello (wire_hello.forward).
 * This node opens a connection to the leader for this client, and copies all frames in both
 * directions without reading them. When one connection ends, this node closes the other. The client
 * then connects again and repeats its unanswered requests.
 *
 * The hello to the leader contains the role and the id of the client, so the client has the same rights as
 * over a direct connection. Messages are forwarded only once: a node that does not lead rejects
 * them, and names the leader.
 *
 * If one side does not read fast enough, so that more than NODE_FORWARD_QUEUE_BYTES are unsent,
 * this node stops reading from the other side. */
#include "node_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../base/mem.h"

#define FORWARD_MAGIC 0x66777264u

struct node_forward {
	uint32_t magic;
	struct node *node;
	struct node_conn *client; /* NULL: its connection has ended */
	struct net_conn *leader;  /* NULL: its connection has ended */
	raft_id to;
	uint64_t progress;            /* net_conn_progress() of `leader`, as the client knows it */
	struct net_identity identity; /* for the hello to the leader */
	struct node_forward *prev, *next;
};

static const struct net_handler leader_handler;

/* ---- start and stop ---- */

static void free_if_gone(struct node_forward *f)
{
	struct node *n = f->node;

	if (f->client != NULL || f->leader != NULL)
		return;
	DL_DELETE(n->forwards, f);
	n->n_forwards--;
	f->magic = 0;
	free(f);
	node_closed_one(n);
}

static void refuse_client(struct node_conn *c, const char *why)
{
	log_debug("messages of %s are not forwarded to the leader: %s", net_conn_peer(c->net)->who,
	          why);
	net_conn_close(c->net);
}

void forward_begin(struct node *n, struct node_conn *c)
{
	const struct node_peer *leader;
	struct node_forward *f;
	struct raft_status st = raft_get_status(replica_raft(n->replica));

	if (st.leader == n->id)
		return;
	leader = peer_by_id(n, st.leader);
	if (leader == NULL) {
		refuse_client(c, "this node does not know the leader");
		return;
	}
	if (n->n_forwards >= n->forwards_max) {
		refuse_client(c, "this node is already forwarding messages for too many clients");
		return;
	}
	f = mem_zalloc(sizeof(*f));
	RFS_MAGIC_SET(f, FORWARD_MAGIC);
	f->node = n;
	f->client = c;
	f->to = st.leader;
	f->identity = n->identity;
	f->identity.hello.version_max = net_conn_peer(c->net)->version;
	f->identity.hello.client_role = net_conn_peer(c->net)->role;
	f->identity.hello.client_id = net_conn_peer(c->net)->caller_id;
	(void)snprintf(f->identity.hello.client_name, sizeof(f->identity.hello.client_name), "%.*s",
	               (int)sizeof(f->identity.hello.client_name) - 1, net_conn_peer(c->net)->who);
	memcpy(f->identity.hello.author, net_conn_peer(c->net)->author, WIRE_AUTHOR_BYTES);
	c->forward = f;
	DL_APPEND(n->forwards, f);
	n->n_forwards++;
	n->closing++;
	net_conn_pause(c->net, true); /* until the leader is connected */
	f->leader = net_dial(n->loop, &f->identity, &n->limits, leader->host, leader->port, f->to,
	                     &leader_handler, f);
}

void forward_client_closed(struct node_conn *c)
{
	struct node_forward *f = c->forward;

	if (f == NULL)
		return;
	c->forward = NULL;
	f->client = NULL;
	if (f->leader != NULL)
		net_conn_close(f->leader);
	free_if_gone(f);
}

void forwards_close(struct node *n, raft_id except)
{
	struct node_forward *f;

	DL_FOREACH (n->forwards, f)
		if (f->to != except && f->leader != NULL)
			net_conn_close(f->leader);
}

/* ---- frames ---- */

static void copy_frame(struct buf *to, const struct frame *fr)
{
	size_t start = frame_begin(to);

	buf_put(to, fr->payload, fr->len);
	frame_end(to, start, (enum frame_type)fr->type);
}

void forward_frame(struct node_conn *c, const struct frame *fr)
{
	struct node_forward *f = c->forward;

	if (f->leader == NULL || !net_conn_is_ready(f->leader))
		return; /* drop the message: both connections are being closed */
	copy_frame(net_conn_out(f->leader), fr);
	if (net_conn_queued(f->leader) > NODE_FORWARD_QUEUE_BYTES)
		net_conn_pause(c->net, true);
}

/* The client cannot see that its bytes are moving between this node and the leader. */
static void pass_on_progress(struct node_forward *f)
{
	if (f->progress == net_conn_progress(f->leader))
		return;
	f->progress = net_conn_progress(f->leader);
	net_conn_report_progress(f->client->net);
	node_mark_conn_dirty(f->client);
}

void forwards_flush(struct node *n)
{
	struct node_forward *f;

	DL_FOREACH (n->forwards, f) {
		if (f->client == NULL || f->leader == NULL || !net_conn_is_ready(f->leader))
			continue;
		net_conn_flush(f->leader);
		pass_on_progress(f);
		if (net_conn_queued(f->leader) <= NODE_FORWARD_QUEUE_BYTES / 2)
			net_conn_pause(f->client->net, false);
		if (net_conn_queued(f->client->net) <= NODE_FORWARD_QUEUE_BYTES / 2)
			net_conn_pause(f->leader, false);
	}
}

/* ---- the connection to the leader ---- */

static struct node_forward *forward_of(struct net_conn *net)
{
	struct node_forward *f = net_conn_ctx(net);

	RFS_MAGIC_CHECK(f, FORWARD_MAGIC);
	return f;
}

static void leader_on_ready(struct net_conn *net)
{
	struct node_forward *f = forward_of(net);

	if (f->client != NULL)
		net_conn_pause(f->client->net, false);
}

static void leader_on_frame(struct net_conn *net, const struct frame *fr)
{
	struct node_forward *f = forward_of(net);

	if (f->client == NULL)
		return;
	copy_frame(net_conn_out(f->client->net), fr);
	node_mark_conn_dirty(f->client);
	if (net_conn_queued(f->client->net) > NODE_FORWARD_QUEUE_BYTES)
		net_conn_pause(net, true);
}

static void leader_on_close(struct net_conn *net, const struct rfs_err *err)
{
	struct node_forward *f = forward_of(net);

	f->leader = NULL;
	if (f->client != NULL) {
		log_debug("forwarding the messages of %s to the leader ends: %s",
		          net_conn_peer(f->client->net)->who,
		          err->code != 0 ? err->msg : "another node leads");
		net_conn_close(f->client->net);
	}
	free_if_gone(f);
}

static const struct net_handler leader_handler = {
        .on_ready = leader_on_ready,
        .on_frame = leader_on_frame,
        .on_close = leader_on_close,
};
