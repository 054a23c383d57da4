/* Implements the functions of net.h that measure and probe the network link under a connection. */
#include <errno.h>
#include "conn_priv.h"
#include "tcp_facts.h"

static bool paces_now(const struct net_conn *c)
{
	return c->state == CONN_READY && c->paces;
}

struct link_facts net_conn_facts(const struct net_conn *c)
{
	struct link_facts facts = {
	        .connection = c->number, .run = c->peer.run, .probes_mtu = c->probes_mtu};

	if (c->state == CONN_CLOSING)
		return (struct link_facts){0};
	facts.is_accepted = c->state > CONN_CONNECTING;
	if (facts.is_accepted)
		tcp_get_facts(conn_fd(c), &facts);
	if (c->state == CONN_READY)
		pacer_get_facts(&c->pacer, &facts);
	return facts;
}

void conn_start_pacing(struct net_conn *c)
{
	c->paces = true;
	window_expect_round_trip(&c->pacer.window, net_conn_facts(c).round_trip_ms);
}

void net_conn_probe(struct net_conn *c, enum link_probe kind)
{
	if (paces_now(c))
		pacer_probe(&c->pacer, kind, tcp_packet_bytes(conn_fd(c)), &c->paced,
		            uv_now(c->loop));
}

size_t net_conn_incomplete_bytes(const struct net_conn *c)
{
	return pacer_incomplete_bytes(&c->pacer);
}

uint64_t net_conn_progress(const struct net_conn *c)
{
	return c->pacer.moved_bytes + c->pacer.reports;
}

void net_conn_report_progress(struct net_conn *c)
{
	if (paces_now(c))
		pacer_report_progress(&c->paced);
}

struct backlog *net_conn_backlog(struct net_conn *c)
{
	return &c->pacer.backlog;
}

/* Reset the connection if a large burst of data is stuck on a link that has become slow. Urgent frames would have to
 * wait behind that data, because it cannot be taken back from the socket. The next connection resends the data in small
 * portions, with urgent frames in between. */
void conn_end_if_clogged(struct net_conn *c)
{
	if (!window_is_clogged(&c->pacer.window) || !tcp_waits_for_link(conn_fd(c)))
		return;
	conn_drop_unsent(c);
	conn_fail(c, -ECONNABORTED,
	          "the link has become slow, and a large transfer is blocking this connection");
}

void net_conn_give_up(struct net_conn *c)
{
	conn_drop_unsent(c);
	conn_fail(c, -ETIMEDOUT,
	          "the remote host has not acknowledged any packet for several seconds");
}
