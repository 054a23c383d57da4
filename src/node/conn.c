/* Accepted connections. Frames from other nodes go to replica_receive(), those from clients to
 * replica_receive_request() or, if forward.c forwards them, to the leader.
 *
 * A client that sends requests faster than the node answers them, or does not read its answers,
 * must not use up the memory. Over the limits in node_priv.h, this node stops reading from it. */
#include "node_priv.h"

#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../base/spares.h"
#include "../wire/dial_back.h"

static struct node_conn *conn_of(struct net_conn *net)
{
	struct node_conn *c = net_conn_ctx(net);

	RFS_MAGIC_CHECK(c, NODE_CONN_MAGIC);
	return c;
}

/* The right that the role in a client's certificate grants. Without TLS, clients have every
 * right. */
static enum fs_right right_of(enum cert_role role)
{
	switch (role) {
	case CERT_READER: return FS_RIGHT_READ;
	case CERT_CLIENT: return FS_RIGHT_CHANGE;
	case CERT_ADMIN: return FS_RIGHT_ADMIN;
	case CERT_NODE: break;
	}
	return FS_RIGHT_NODE;
}

static void accept_on_ready(struct net_conn *net)
{
	const struct net_peer *peer = net_conn_peer(net);
	struct node *n = net_conn_ctx(net);
	struct node_conn *c;

	RFS_MAGIC_CHECK(n, NODE_MAGIC);
	c = mem_zalloc(sizeof(*c));
	RFS_MAGIC_SET(c, NODE_CONN_MAGIC);
	c->node = n;
	c->net = net;
	c->peer_id = peer->id;
	n->counts.accepted++;
	DL_APPEND(n->conns, c);
	net_conn_set_ctx(net, c);
	if (peer->id != 0) {
		c->run = clone_run_of(net);
		peer_take_hello(n, peer, &c->run);
		return;
	}
	clone_take_client(n, peer);
	if (peer->wants_leader)
		forward_begin(n, c);
	if (c->forward == NULL) {
		c->client = replica_add_client(n->replica, c, right_of(peer->role), peer->caller_id,
		                               peer->who);
		replica_identify_client(c->client, peer->key, peer->author, peer->witness);
	}
}

static void accept_on_close(struct net_conn *net, const struct rfs_err *err)
{
	struct node_conn *c = conn_of(net);
	struct node *n = c->node;

	if (err->code != RFS_EPROTO && err->code != RFS_ECORRUPT)
		log_debug("connection from %s closed: %s", net_conn_peer(net)->name, err->msg);
	else if (log_limit_allows(&n->bad_frames, "log messages that say that a node or client "
	                                          "sent a damaged, refused or wrong message"))
		log_warn("%s", err->msg);
	forward_client_closed(c);
	dial_back_client_closed(c);
	node_api_remember_address(c);
	DL_DELETE(n->conns, c);
	if (c->dirty)
		DL_DELETE2(n->dirty, c, dirty_prev, dirty_next);
	if (c->paused)
		DL_DELETE2(n->paused, c, paused_prev, paused_next);
	if (c->client != NULL)
		replica_lost_client(c->client);
	if (c->peer_id != 0)
		replica_close_run(n->replica, &c->run);
	c->magic = 0;
	free(c);
}

static int handle_frame(struct node_conn *c, const struct frame *f, struct rfs_err *err)
{
	struct node *n = c->node;
	const struct net_peer *peer = net_conn_peer(c->net);
	void *message = wire_get(f, err);
	const struct wire_message m = {.type = (enum frame_type)f->type, .any = message};
	int rc = 0;

	if (message == NULL)
		return err->code;
	node_set_time(n);
	if (c->client != NULL && m.type == FRAME_ADMIN && node_refuse_old_joiner(c, m.admin))
		rc = 0;
	else if (c->client != NULL && m.type == FRAME_ADMIN &&
	         m.admin->kind == WIRE_ADMIN_DIAL_BACK)
		dial_back_begin(c, m.admin);
	else if (c->client != NULL)
		rc = replica_receive_request(c->client, &m, err);
	else if (peer->witness != 0 && !replica_may_witness_send(&m))
		rc = rfs_err_set(err, RFS_EPROTO,
		                 "a witness may only answer, but has sent a message of type %u",
		                 m.type);
	else if (peer_check_kind(n, peer, err) != 0)
		rc = err->code;
	else if (replica_hear_run(n->replica, &c->run))
		rc = replica_receive(n->replica, c->peer_id, c->run.incarnation, &m, err);
	else
		net_conn_close(c->net);
	spares_free(message);
	return rc;
}

static bool is_over_limit(const struct node_conn *c)
{
	return c->client != NULL && (replica_unanswered(c->client) >= NODE_CLIENT_REQUESTS_MAX ||
	                             net_conn_queued(c->net) > NODE_CLIENT_QUEUE_BYTES);
}

static void accept_on_frame(struct net_conn *net, const struct frame *f)
{
	struct node_conn *c = conn_of(net);
	struct node *n = c->node;
	struct rfs_err err = {0};

	if (c->forward != NULL) {
		forward_frame(c, f);
		return;
	}
	if (handle_frame(c, f, &err) != 0) {
		if (log_limit_allows(&n->bad_frames, "log messages that say that a node or client "
		                                     "sent a damaged, refused or wrong message"))
			log_warn("closing the connection from %s: %s", net_conn_peer(net)->name,
			         err.msg);
		net_conn_close(net);
	} else if (!c->paused && is_over_limit(c)) {
		c->paused = true;
		DL_APPEND2(n->paused, c, paused_prev, paused_next);
		net_conn_pause(net, true);
	}
}

const struct net_handler node_accept_handler = {
        .on_ready = accept_on_ready,
        .on_frame = accept_on_frame,
        .on_close = accept_on_close,
};

/* ---- the end of the turn ---- */

void conns_flush(struct node *n)
{
	struct node_conn *c, *next;

	DL_FOREACH_SAFE2(n->dirty, c, next, dirty_next)
	{
		DL_DELETE2(n->dirty, c, dirty_prev, dirty_next);
		c->dirty = false;
		net_conn_flush(c->net);
	}
}

/* Read from a paused client again when it is below half of the limits. */
void conns_resume(struct node *n)
{
	struct node_conn *c, *next;

	DL_FOREACH_SAFE2(n->paused, c, next, paused_next)
	{
		if (replica_unanswered(c->client) > NODE_CLIENT_REQUESTS_MAX / 2 ||
		    net_conn_queued(c->net) > NODE_CLIENT_QUEUE_BYTES / 2)
			continue;
		c->paused = false;
		DL_DELETE2(n->paused, c, paused_prev, paused_next);
		net_conn_pause(c->net, false);
	}
}
