/* The callbacks with which the replica measures and probes its network links (struct replica_links in replica.h). They
 * act on the connections that peer.c and conn.c manage. */
#include "node_priv.h"

/* Returns this node's outgoing connection to node `id`, or NULL if that connection is not ready. */
static struct net_conn *conn_to(const struct node *n, raft_id id)
{
	const struct node_peer *p = peer_by_id(n, id);

	return p != NULL && p->up ? p->net : NULL;
}

static struct link_facts get_facts(void *node, raft_id id)
{
	const struct node_peer *p = peer_by_id(node, id);
	struct link_facts facts = {0};

	if (p == NULL)
		return facts;
	if (p->net != NULL)
		facts = net_conn_facts(p->net);
	facts.end_code = p->end_code;
	return facts;
}

static struct backlog *get_backlog(void *node, raft_id id)
{
	struct net_conn *c = conn_to(node, id);

	return c != NULL ? net_conn_backlog(c) : NULL;
}

static void send_probe(void *node, raft_id id, enum link_probe kind)
{
	net_conn_probe(conn_to(node, id), kind);
}

static void close_stuck_conn(void *node, raft_id id)
{
	net_conn_give_up(peer_by_id(node, id)->net);
}

static void report_progress(void *node, void *link)
{
	const struct node *n = node;
	struct node_conn *c = link;

	if (link == n->api)
		return;
	net_conn_report_progress(c->net);
	node_mark_conn_dirty(c);
}

static uint64_t get_moved_bytes(void *node, void *link)
{
	const struct node *n = node;
	const struct node_conn *c = link;

	return link != n->api ? net_conn_progress(c->net) : 0;
}

static uint64_t get_arrived_bytes(void *node, raft_id id)
{
	const struct node *n = node;
	uint64_t bytes = 0;

	for (const struct node_conn *c = n->conns; c != NULL; c = c->next)
		if (c->peer_id == id)
			bytes += net_conn_incomplete_bytes(c->net);
	return bytes;
}

const struct replica_links node_links = {
        .facts = get_facts,
        .backlog = get_backlog,
        .probe = send_probe,
        .reconnect = close_stuck_conn,
        .report_progress = report_progress,
        .moved_bytes = get_moved_bytes,
        .arrived_bytes = get_arrived_bytes,
};
