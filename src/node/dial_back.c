/* Runs *dial-backs* (src/wire/dial_back.h): at a client's request, this node tests whether it can connect to another
 * member. On the test connection, this node identifies itself as a client, so that the member does not mistake the
 * connection for a Raft connection. */
#include "node_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../wire/dial_back.h"

#define DIAL_BACK_MAGIC 0x6469616cu
#define DIAL_BACKS_MAX  8u

struct node_dial_back {
	uint32_t magic;
	struct node *node;
	/* The client that requested the test; NULL after it disconnects. */
	struct node_conn *client;
	uint64_t request;
	raft_id member;
	struct net_identity identity;
	struct net_conn *net;
};

static void send_reply(struct node_conn *c, uint64_t request, int code, const char *text)
{
	struct wire_admin_reply reply = {.id = request, .code = code};

	(void)snprintf(reply.text, sizeof(reply.text), "%.*s", (int)sizeof(reply.text) - 1, text);
	wire_put(net_conn_out(c->net), FRAME_ADMIN_REPLY, &reply);
	net_conn_flush(c->net);
}

static int choose_reply_code(const struct node_dial_back *d, int end_code)
{
	const struct node_peer *p = peer_by_id(d->node, d->member);

	if (end_code == 0 || end_code == RFS_EBUSYLIMIT)
		return DIAL_BACK_REACHED;
	return end_code == -ECONNREFUSED && p != NULL && !p->up ? DIAL_BACK_STOPPED
	                                                        : DIAL_BACK_FAILED;
}

static void member_on_close(struct net_conn *net, const struct rfs_err *err)
{
	struct node_dial_back *d = net_conn_ctx(net);
	struct node *n;

	RFS_MAGIC_CHECK(d, DIAL_BACK_MAGIC);
	n = d->node;
	if (d->client != NULL) {
		d->client->dial_back = NULL;
		send_reply(d->client, d->request, choose_reply_code(d, err->code), err->msg);
	}
	d->magic = 0;
	free(d);
	n->n_dial_backs--;
	node_closed_one(n);
}

void dial_back_begin(struct node_conn *c, const struct wire_admin *ask)
{
	static const struct net_handler handler = {.on_ready = net_conn_close,
	                                           .on_close = member_on_close};
	struct node *n = c->node;
	const struct node_peer *p = peer_by_id(n, ask->member);
	char host[CONFIG_HOST_MAX + 1];
	struct node_dial_back *d;
	uint16_t port;

	if (p == NULL || !p->member ||
	    config_parse_endpoint(p->up ? p->address : p->recorded, host, &port) != 0) {
		send_reply(c, ask->id, DIAL_BACK_FAILED,
		           "the node that was asked to test the connection knows no other member "
		           "with the requested node id");
		return;
	}
	if (c->dial_back != NULL || n->n_dial_backs >= DIAL_BACKS_MAX) {
		send_reply(c, ask->id, DIAL_BACK_FAILED,
		           "too many connection tests are already running on the remote node");
		return;
	}
	d = mem_alloc(sizeof(*d));
	*d = (struct node_dial_back){.node = n, .client = c, .request = ask->id, .member = p->id};
	RFS_MAGIC_SET(d, DIAL_BACK_MAGIC);
	d->identity = n->identity;
	d->identity.hello.node_id = d->identity.hello.run = 0;
	d->identity.judge = NULL;
	d->identity.on_recovery = NULL;
	c->dial_back = d;
	n->n_dial_backs++;
	n->closing++;
	d->net = net_dial(n->loop, &d->identity, &n->limits, host, port, p->id, &handler, d);
}

void dial_back_client_closed(struct node_conn *c)
{
	if (c->dial_back == NULL)
		return;
	c->dial_back->client = NULL;
	net_conn_close(c->dial_back->net);
	c->dial_back = NULL;
}
