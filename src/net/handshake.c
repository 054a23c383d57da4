/* The TLS handshake of a connection, the fallback to plain TCP, and the cost of handshakes. */
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include "../base/check.h"
#include "../base/minmax.h"
#include "../roster/callers.h"
#include "../tls/managed.h"
#include "conn_priv.h"

/* A TLS handshake costs the server 0.1 to 1.5 ms of processor time, depending on the version of
 * OpenSSL, and can cost a client almost nothing. Hundreds may arrive in one turn of the loop, and
 * meanwhile no Raft heartbeat is sent. Therefore handshakes may use a quarter of a processor,
 * and further ones wait. */
#define SHAKE_WINDOW_MS 10u
#define SHAKE_BUDGET_NS 2500000u
/* If a step of a handshake takes longer, the virtual machine was paused. Counted in full, a
 * pause would keep all new connections out for three times as long as it has lasted. */
#define SHAKE_STEP_NS_MAX 50000000u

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
	c->on_tls_refused(c);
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
	return c->self->split != NULL ? 0 : tls_stream_admit(c->tls, c->self->tls, err);
}

/* A node that was off while hosts joined and moved may reach only nodes that it cannot verify, and that do not know its
 * new address. Its hello has no secret, and makes them connect back with their proofs (src/roster/introductions.h). */
static bool should_announce(const struct net_conn *c, const struct cert_name *who)
{
	const struct roster *roster = tls_managed_roster(c->self->tls);
	const struct wire_hello *own = &c->self->hello;

	return roster != NULL && own->node_id != 0 && own->client_role == 0 &&
	       c->self->split == NULL && who != NULL && who->role == CERT_NODE &&
	       strcmp(who->cluster, tls_context_name(c->self->tls)->cluster) == 0 &&
	       roster_find_key(roster, c->peer.key) == NULL;
}

static void refuse_server(struct net_conn *c, const struct cert_name *who,
                          const struct rfs_err *err)
{
	if (!should_announce(c, who)) {
		conn_fail(c, err->code, "%s", err->msg);
		return;
	}
	c->only_announces = true;
	c->why = *err;
	hello_expect(c);
}

static void set_peer_description(struct net_conn *c, const struct cert_name *who)
{
	char text[CERT_URI_MAX];

	cert_name_describe(who, text);
	(void)snprintf(c->peer.who, sizeof(c->peer.who), "%s, %s", text, c->peer.name);
}

void handshake_done(struct net_conn *c)
{
	struct rfs_err err = {0};
	const struct cert_name *who = tls_stream_peer(c->tls, &err);

	memcpy(c->peer.key, tls_stream_peer_key(c->tls), sizeof(c->peer.key));
	if (who != NULL) {
		set_peer_description(c, who);
		c->peer.witness = who->is_witness ? who->node_id : 0;
		c->peer.caller_id = cert_caller(who, c->peer.key).id;
	}
	if (c->listener == NULL && (who == NULL || check_server_cert(c, who, &err) != 0))
		refuse_server(c, who, &err);
	else if (c->listener != NULL || !conn_refuse_witness(c))
		hello_expect(c);
}

/* ---- processor time ---- */

/* Each period of SHAKE_WINDOW_MS takes SHAKE_BUDGET_NS off the time that handshakes have used. The
 * loop's clock stands still during a turn, so a turn that a busy host slows down gets no more. */
bool listener_may_shake(struct net_conn *c, uv_timer_cb on_waited)
{
	struct net_listener *l = c->listener;
	const uint64_t window = uv_now(l->loop) / SHAKE_WINDOW_MS;

	l->spent_ns -= min_u64((window - l->window) * SHAKE_BUDGET_NS, l->spent_ns);
	l->window = window;
	c->queued = l->spent_ns >= SHAKE_BUDGET_NS;
	if (c->queued && !uv_is_active((uv_handle_t *)&l->shake_timer))
		rfs_check(uv_timer_start(&l->shake_timer, on_waited, SHAKE_WINDOW_MS, 0) == 0);
	return !c->queued;
}

bool net_listener_is_busy(const struct net_listener *l)
{
	return uv_now(l->loop) < l->busy_until_ms;
}

/* If more clients connect than the node can serve in time, it would otherwise begin each handshake just
 * before the client gives up, and finish none. The kernel's time includes the wait for accept(2).
 * A node that has time to spare tries anyway, so that silent connections keep no client out. */
bool listener_is_too_late(const struct net_conn *c)
{
	struct tcp_info info;
	socklen_t len = sizeof(info);
	uv_os_fd_t fd;

	return net_listener_is_busy(c->listener) &&
	       uv_fileno((const uv_handle_t *)&c->tcp, &fd) == 0 &&
	       getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
	       info.tcpi_last_data_recv > c->limits->connect_timeout_ms / 2;
}

void listener_spent(struct net_conn *c, uint64_t ns)
{
	c->listener->spent_ns += min_u64(ns, SHAKE_STEP_NS_MAX);
}
