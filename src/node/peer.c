/* Connections to the other nodes. Each node connects to every other one, and sends over that
 * connection only. It receives messages over the accepted connections (conn.c). So between two
 * nodes there are two connections, and the nodes need not agree on one.
 *
 * A node connects to all members of the configuration in force. It also answers nodes that are not
 * in it. Such a node may be a leader that has just added this node, or a removed member that does
 * not know of its removal yet. The replica chooses the address for each attempt. */
#include "node_priv.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "../base/retry.h"
#include "../wire/lost_data.h"

#define PEER_MAGIC 0x70656572u
/* How long to wait before connecting again, in milliseconds. */
#define PEER_RETRY_MIN     20u
#define PEER_RETRY_MAX     500u
#define PEER_RETRY_REFUSED 3000u /* the other node has refused this one */
/* How long to stay connected to a node that is not a member, after the last message to it. */
#define PEER_LEAVE_MS   5000u
#define PEER_RESTART_MS 10000u /* a node that has stopped causes no warning for this time */

static const struct net_handler peer_handler;

static struct node_peer *peer_of(struct net_conn *c)
{
	struct node_peer *p = net_conn_ctx(c);

	RFS_MAGIC_CHECK(p, PEER_MAGIC);
	return p;
}

/* ---- start and stop ---- */

static void on_retry(uv_timer_t *t)
{
	struct node_peer *p = t->data;
	struct node *n = p->node;

	RFS_MAGIC_CHECK(p, PEER_MAGIC);
	if (p->net != NULL || n->stopping || n->is_isolated)
		return;
	if (replica_is_clone(n->replica)) {
		(void)uv_timer_start(&p->retry, on_retry, PEER_RETRY_MAX, 0);
		return;
	}
	(void)snprintf(p->address, sizeof(p->address), "%s",
	               replica_next_address(n->replica, p->id));
	if (config_parse_endpoint(p->address, p->host, &p->port) == 0) {
		p->net = net_dial(n->loop, &n->identity, &n->limits, p->host, p->port, p->id,
		                  &peer_handler, p);
		return;
	}
	if (p->logged_error == 0 && p->address[0] == '\0')
		log_warn("no address of node %llu is known", ull(p->id));
	else if (p->logged_error == 0)
		log_warn("node %llu: \"%s\" is not a valid address", ull(p->id), p->address);
	p->logged_error = -EINVAL;
	(void)uv_timer_start(&p->retry, on_retry, PEER_RETRY_MAX, 0);
}

/* The replica is calling this function, so a timer asks it for the address later. */
static struct node_peer *peer_add(struct node *n, raft_id id)
{
	struct node_peer *p = mem_zalloc(sizeof(*p));

	RFS_MAGIC_SET(p, PEER_MAGIC);
	p->node = n;
	p->id = id;
	p->down_ms = clock_mono_ms();
	(void)uv_timer_init(n->loop, &p->retry);
	p->retry.data = p;
	DL_APPEND(n->peers, p);
	(void)uv_timer_start(&p->retry, on_retry, 0, 0);
	return p;
}

static void add_listed(struct node *n, const struct config_node *nodes, size_t count)
{
	char address[CONFIG_ENDPOINT_BYTES];

	for (size_t i = 0; i < count; i++) {
		config_format_endpoint(nodes[i].host, nodes[i].port, address, sizeof(address));
		replica_add_listed_address(n->replica, nodes[i].id, address);
	}
}

static void dial_presumed_members(struct node *n)
{
	raft_id ids[REPLICA_PRESUMED_MAX];

	for (size_t i = replica_presume_members(n->replica, ids); i-- > 0;) {
		struct node_peer *p = peer_by_id(n, ids[i]);

		if (p == NULL)
			p = peer_add(n, ids[i]);
		p->leave_ms = clock_mono_ms() + PEER_LEAVE_MS;
	}
}

void peers_add_listed(struct node *n)
{
	add_listed(n, n->config.nodes, n->config.n_nodes);
	add_listed(n, n->config.contacts, n->config.n_contacts);
	dial_presumed_members(n);
}

/* The pauses begin anew too, because this attempt may go to an old address, or be closed. */
void peer_retry_now(struct node_peer *p)
{
	p->retry_span_ms = 0;
	if (p->net == NULL)
		(void)uv_timer_start(&p->retry, on_retry, 0, 0);
}

static void peer_reconnect(struct node_peer *p)
{
	if (p->net != NULL)
		net_conn_close(p->net);
	peer_retry_now(p);
}

int peer_check_kind(const struct node *n, const struct net_peer *peer, struct rfs_err *err)
{
	const struct raft_conf *conf = raft_get_conf(replica_raft(n->replica));
	const struct raft_member *m = raft_conf_member(conf, peer->id);

	/* An old configuration may name an earlier node with this id. */
	if (m == NULL || m->is_witness == (peer->witness != 0) ||
	    (m->incarnation != peer->incarnation &&
	     raft_get_status(replica_raft(n->replica)).role != RAFT_LEADER))
		return 0;
	return rfs_err_set(err, RFS_EIDENTITY,
	                   "node %llu %s a witness, but the cluster lists it as %s. Correct the "
	                   "cluster file, or remove the node and add it again %s --witness",
	                   ull(peer->id), m->is_witness ? "is not" : "is",
	                   m->is_witness ? "one" : "a node with data",
	                   m->is_witness ? "without" : "with");
}

void peer_take_hello(struct node *n, const struct net_peer *from, const struct replica_run *run)
{
	struct node_peer *p = peer_by_id(n, from->id);
	const bool is_other_process = replica_accept_run(n->replica, run);
	const bool has_moved =
	        replica_take_hello(n->replica, from->id, from->incarnation, from->address);

	if (p != NULL && (is_other_process || has_moved))
		peer_reconnect(p);
	else if (p != NULL)
		peer_retry_now(p);
}

static void free_if_gone(struct node_peer *p)
{
	struct node *n = p->node;

	if (!p->dropped || p->net != NULL || p->retry.data != NULL)
		return;
	p->magic = 0;
	free(p);
	node_closed_one(n);
}

static void retry_closed(uv_handle_t *h)
{
	struct node_peer *p = h->data;

	h->data = NULL;
	free_if_gone(p);
}

static void peer_drop(struct node_peer *p)
{
	struct node *n = p->node;

	rfs_check(!p->dropped);
	DL_DELETE(n->peers, p);
	p->dropped = true;
	p->up = false;
	n->closing++;
	if (p->net != NULL)
		net_conn_close(p->net);
	uv_close((uv_handle_t *)&p->retry, retry_closed);
}

void peers_stop(struct node *n)
{
	while (n->peers != NULL)
		peer_drop(n->peers);
}

struct node_peer *peer_by_id(const struct node *n, raft_id id)
{
	struct node_peer *p;

	DL_SEARCH_SCALAR(n->peers, p, id, id);
	return p;
}

/* ---- events of the connection ---- */

static const char log_changes[] =
        "log messages that say that a connection to another node began or ended";

static void peer_on_ready(struct net_conn *c)
{
	struct node_peer *p = peer_of(c);
	const struct replica_run run = clone_run_of(c);
	struct node *n = p->node;

	rfs_check(net_conn_peer(c)->id == p->id);
	if (p->dropped)
		return;
	p->up = true;
	p->logged_error = 0;
	p->retry_span_ms = 0;
	node_set_time(n);
	replica_reach_run(n->replica, &run);
	replica_reached_node(n->replica, p->id);
	if (log_limit_allows(&p->changes, log_changes))
		log_info("connected to node %llu at %s, protocol version %u%s", ull(p->id),
		         p->address, net_conn_peer(c)->version,
		         n->tls != NULL && net_conn_peer(c)->plain ? ", without TLS" : "");
}

static void peer_on_frame(struct net_conn *c, const struct frame *f)
{
	struct node_peer *p = peer_of(c);

	if (log_limit_allows(&p->changes, log_changes))
		log_warn("node %llu at %s sent an unexpected message of type %u; closing the "
		         "connection",
		         ull(p->id), p->address, f->type);
	net_conn_close(c);
}

/* Whether the error is what a restart of the node causes, or its removal. */
static bool is_expected(const struct node_peer *p, const struct rfs_err *err)
{
	return (err->code == 0 || err->code == -EPIPE || err->code == -ECONNRESET ||
	        err->code == -EEXIST || err->code == -EALREADY ||
	        err->code == -ECONNREFUSED) &&
	       (!p->member || clock_mono_ms() - p->down_ms < PEER_RESTART_MS);
}

static void log_closed(struct node_peer *p, bool was_up, const struct rfs_err *err)
{
	if (was_up)
		p->down_ms = clock_mono_ms();
	else if (is_expected(p, err))
		return;
	if (was_up) {
		if (log_limit_allows(&p->changes, log_changes))
			log_line(is_expected(p, err) ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
			         "lost the connection to node %llu: %s", ull(p->id),
			         err->code != 0 ? err->msg : "connection closed");
	} else if (err->code != 0 && (p->logged_error == 0 || (err->code == RFS_EIDENTITY &&
	                                                       p->logged_error != RFS_EIDENTITY))) {
		log_warn("node %llu is not reachable: %s", ull(p->id), err->msg);
		p->logged_error = err->code;
	}
}

static bool says_own_data_is_lost(const struct node *n, const struct rfs_err *err)
{
	char refusal[64];

	(void)snprintf(refusal, sizeof(refusal), "refused: " LOST_DATA_FORMAT, ull(n->id));
	return err->code == RFS_EIDENTITY && strstr(err->msg, refusal) != NULL;
}

static void peer_on_close(struct net_conn *c, const struct rfs_err *err)
{
	struct node_peer *p = peer_of(c);
	struct node *n = p->node;
	bool was_up = p->up;

	p->end_code = err->code;
	p->is_refused = err->code == RFS_EIDENTITY || err->code == RFS_EVERSION;
	p->net = NULL;
	p->up = false;
	if (p->dropped) {
		free_if_gone(p);
		return;
	}
	log_closed(p, was_up, err);
	node_set_time(n);
	if (was_up)
		replica_lost_node(n->replica, p->id);
	else if (err->code == -EEXIST)
		replica_note_refused_run(n->replica);
	else if (says_own_data_is_lost(n, err))
		replica_note_lost_data(n->replica, p->id);
	(void)uv_timer_start(&p->retry, on_retry,
	                     p->is_refused && !replica_has_untried_address(n->replica, p->id)
	                             ? PEER_RETRY_REFUSED
	                             : retry_ms(&p->retry_span_ms, PEER_RETRY_MIN, PEER_RETRY_MAX,
	                                        clock_random_u64()),
	                     0);
}

static const struct net_handler peer_handler = {
        .on_ready = peer_on_ready,
        .on_frame = peer_on_frame,
        .on_close = peer_on_close,
};

/* ---- sending ---- */

/* Connect to a node that is not a member but has connected to this one. */
static struct node_peer *dial_back(struct node *n, raft_id id)
{
	struct node_conn *c;

	DL_FOREACH (n->conns, c) {
		if (c->peer_id == id && net_conn_peer(c->net)->address[0] != '\0')
			return peer_add(n, id);
	}
	return NULL;
}

void peer_send(void *node, raft_id to, const struct wire_message *m)
{
	struct node *n = node;
	struct node_peer *p = peer_by_id(n, to);

	if (p == NULL)
		p = dial_back(n, to);
	if (p == NULL)
		return;
	if (!p->member)
		p->leave_ms = clock_mono_ms() + PEER_LEAVE_MS;
	if (p->up)
		wire_put(net_conn_out(p->net), m->type, m->any);
}

static struct node_peer *first_to_leave(const struct node *n)
{
	uint64_t now = clock_mono_ms();
	struct node_peer *p;

	DL_FOREACH (n->peers, p)
		if (!p->member && now >= p->leave_ms)
			return p;
	return NULL;
}

void peers_flush(struct node *n)
{
	struct node_peer *p;

	if (!n->stopping)
		dial_presumed_members(n);
	DL_FOREACH (n->peers, p)
		if (p->up)
			net_conn_flush(p->net);
	while ((p = first_to_leave(n)) != NULL) {
		replica_lost_node(n->replica, p->id);
		peer_drop(p);
	}
}

/* ---- the members ---- */

static void keep_or_dial(struct node *n, const struct raft_conf *conf, raft_id id)
{
	const struct raft_member *m = raft_conf_member(conf, id);
	struct node_peer *p = peer_by_id(n, id);

	if (id == n->id || m == NULL || m->address[0] == '\0')
		return;
	if (p == NULL)
		p = peer_add(n, id);
	else if (strcmp(p->recorded, m->address) != 0 && strcmp(p->address, m->address) != 0)
		peer_reconnect(p);
	(void)snprintf(p->recorded, sizeof(p->recorded), "%s", m->address);
	p->member = true;
}

void peers_update(void *node, const struct raft_conf *conf)
{
	struct node *n = node;
	struct node_peer *p;

	DL_FOREACH (n->peers, p) {
		if (p->member && !raft_conf_is_member(conf, p->id)) {
			p->member = false;
			p->leave_ms = clock_mono_ms() + PEER_LEAVE_MS;
		}
	}
	for (unsigned i = 0; i < conf->n_members; i++)
		if (raft_conf_is_member(conf, conf->members[i].id))
			keep_or_dial(n, conf, conf->members[i].id);
}
