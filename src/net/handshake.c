/* The TLS handshake of a connection, and the choice between TLS and plain TCP. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../roster/callers.h"
#include "conn_priv.h"

void handshake_begin(struct net_conn *c)
{
	c->state = CONN_HANDSHAKE;
	if (c->listener != NULL)
		return; /* wait for the client's first bytes: they show whether it uses TLS */
	c->tls = tls_stream_new(c->self->tls, false);
	conn_write_out(c);
}

bool handshake_again(struct net_conn *c)
{
	if (c->listener != NULL || c->heard || !tls_context_is_optional(c->self->tls))
		return false;
	c->plain = true;
	tls_stream_free(c->tls);
	c->tls = NULL;
	dial_again(c);
	return true;
}

bool handshake_refused(struct net_conn *c, const void *p, size_t n)
{
	struct rfs_err none;
	struct frame f;
	size_t used;

	if (frame_parse(p, n, &f, &used, &none) != 1 || f.type != FRAME_HELLO_REPLY)
		return false;
	if (!handshake_again(c))
		conn_fail(c, RFS_EIDENTITY,
		          "the server does not use TLS: its cluster file has no [tls] section");
	return true;
}

/* ---- end of the handshake ---- */

/* Check the certificate of a server before the hello is sent to it. A client's certificate is
 * checked with its hello, so that the rejection can be sent to the client. */
static int check_server_cert(const struct net_conn *c, const struct cert_name *who,
                             struct rfs_err *err)
{
	const struct cert_name *own = tls_context_name(c->self->tls);
	char text[CERT_URI_MAX];

	cert_name_describe(who, text);
	if (own->cluster[0] != '\0' && strcmp(who->cluster, own->cluster) != 0)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "the server's certificate is for %s, not for cluster %s", text,
		                   own->cluster);
	if (who->role != CERT_NODE)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "the server's certificate is for %s, which is not a node", text);
	if (c->to_node != 0 && who->node_id != c->to_node)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "the server's certificate is for %s, not for node %llu", text,
		                   (unsigned long long)c->to_node);
	return tls_stream_admit(c->tls, c->self->tls, err);
}

static void set_peer_description(struct net_conn *c, const struct cert_name *who)
{
	char text[CERT_URI_MAX];

	cert_name_describe(who, text);
	(void)snprintf(c->peer.who, sizeof(c->peer.who), "%s, %s", text, c->peer.name);
}

static void handshake_done(struct net_conn *c)
{
	struct rfs_err err = {0};
	const struct cert_name *who = tls_stream_peer(c->tls, &err);

	memcpy(c->peer.key, tls_stream_peer_key(c->tls), sizeof(c->peer.key));
	if (who != NULL) {
		set_peer_description(c, who);
		c->peer.caller_id = cert_caller(who, c->peer.key).id;
	}
	if (c->listener == NULL && (who == NULL || check_server_cert(c, who, &err) != 0))
		conn_fail(c, err.code, "%s", err.msg);
	else
		conn_expect_hello(c);
}

/* ---- first bytes of an accepted connection ---- */

static void accept_plain(struct net_conn *c)
{
	if (tls_context_is_optional(c->self->tls))
		conn_expect_hello(c);
	else
		hello_refuse_plain(c);
}

void handshake_accept(struct net_conn *c)
{
	struct buf first = c->in;

	if (listener_is_too_late(c)) {
		conn_fail(c, RFS_EBUSYLIMIT,
		          "this node was too busy to begin the TLS handshake in time");
		return;
	}
	buf_init(&c->in);
	c->tls = tls_stream_new(c->self->tls, true);
	conn_take_records(c, first.data, first.len);
	buf_free(&first);
	if (c->state == CONN_HANDSHAKE || c->state == CONN_HELLO)
		conn_read_on(c);
}

static void detect_tls(struct net_conn *c)
{
	switch (tls_guess(c->in.data, c->in.len)) {
	case TLS_GUESS_UNKNOWN: break;
	case TLS_GUESS_NO: accept_plain(c); break;
	case TLS_GUESS_YES:
		if (listener_may_shake(c))
			handshake_accept(c);
		else
			conn_read_off(c);
		break;
	}
}

void handshake_go_on(struct net_conn *c)
{
	if (c->tls == NULL)
		detect_tls(c);
	else if (tls_stream_is_ready(c->tls))
		handshake_done(c);
}
