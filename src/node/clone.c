/* Detects whether this node is a *clone*, a copy of a machine whose original is still running. A clone refuses clients
 * and other nodes (src/replica/agreement/runs.h).
 *
 * A node that does not listen on the address that the Raft log records for it has either moved, or is a clone. To find
 * out, the node connects to that address as a client, with a random number in its first message (the hello). If a node
 * with the same id responds, and this process did not receive the number, then another process responded: the
 * original. */
#include "node_priv.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../base/clock.h"
#include "../datadir/lock.h"

#define PROBE_MS 3000u

static const char *advice_for_clone(const struct node *n)
{
	return n->has_roster ? "To reset the clone to a fresh host, run on the clone: raftctl "
	                       "leave --clone"
	                     : "Stop raftd on the clone. To replace the original with the clone, "
	                       "stop the original first";
}

static int explain_clone(const struct node *n, struct rfs_err *err)
{
	return rfs_err_set(err, -ENOTUNIQ,
	                   "this node is a clone and serves no data, because another process is "
	                   "running as node %llu%s%s. %s",
	                   ull(n->id), n->probe.has_found ? " at " : "",
	                   n->probe.has_found ? n->probe.address : "", advice_for_clone(n));
}

/* ---- incoming connections ---- */

struct replica_run clone_run_of(const struct net_conn *c)
{
	const struct net_peer *p = net_conn_peer(c);

	return (struct replica_run){p->id, p->incarnation, p->run, c};
}

/* Copy the host of `name`, which is "HOST:PORT". The source port of a connection is arbitrary, so it is dropped. */
static const char *strip_port(const char *name, char host[NET_NAME_BYTES])
{
	const char *port = strrchr(name, ':');

	(void)snprintf(host, NET_NAME_BYTES, "%.*s", port != NULL ? (int)(port - name) : 0, name);
	return host;
}

int clone_check_hello(void *node, const struct wire_hello *h, const char *name, struct rfs_err *err)
{
	const struct replica_run run = {h->node_id, h->incarnation, h->run, NULL};
	const bool is_from_node = h->node_id != 0 && h->client_role == 0;
	char host[NET_NAME_BYTES];
	struct node *n = node;

	if (h->node_id == 0 && h->run != 0 && h->run == n->probe.identity.hello.run) {
		n->probe.has_reached_self = true;
		return 0;
	}
	if (replica_is_clone(n->replica))
		return explain_clone(n, err);
	node_set_time(n);
	return is_from_node ? replica_check_run(n->replica, &run, strip_port(name, host), err) : 0;
}

void clone_take_client(struct node *n, const struct net_peer *peer)
{
	char host[NET_NAME_BYTES];

	if (peer->run == 0 || peer->run == n->probe.identity.hello.run || peer->role != CERT_NODE ||
	    (!n->has_roster && peer->incarnation != n->identity.hello.incarnation))
		return;
	node_set_time(n);
	replica_note_own_clone(n->replica, strip_port(peer->name, host));
	if (strcmp(n->probe.logged_clone, host) != 0)
		log_warn("a clone of this node runs on %s. %s", host, advice_for_clone(n));
	memcpy(n->probe.logged_clone, host, sizeof(host));
}

/* ---- looking for the original ---- */

static void probe_on_ready(struct net_conn *c)
{
	struct node *n = net_conn_ctx(c);

	/* If the cluster does not issue its own certificates, the responding node may belong to another cluster with
	 * the same name. So it is treated as the original only if its data directory has the same random id
	 * (incarnation). */
	n->probe.has_found =
	        !n->probe.has_reached_self &&
	        (n->has_roster || net_conn_peer(c)->incarnation == n->identity.hello.incarnation);
	replica_set_original_found(n->replica, n->probe.has_found);
	net_conn_close(c);
}

static void probe_on_close(struct net_conn *c, const struct rfs_err *)
{
	struct node *n = net_conn_ctx(c);

	n->probe.conn = NULL;
	if (!n->stopping && !n->probe.has_found)
		own_address_log_missing(n);
	node_closed_one(n);
}

/* No handler for frames is needed, because probe_on_ready() closes the connection first. */
static const struct net_handler probe_handler = {
        .on_ready = probe_on_ready,
        .on_close = probe_on_close,
};

/* Choose the address at which the original of this node would run. Returns false if there is no reason to suspect that
 * this node is a clone. */
static bool choose_probed_address(struct node *n)
{
	const struct raft_member *m =
	        raft_conf_member(raft_get_conf(replica_raft(n->replica)), n->id);
	struct node_probe *p = &n->probe;

	if (p->has_found)
		return true;
	if (m != NULL && m->address[0] != '\0')
		(void)snprintf(p->address, sizeof(p->address), "%s", m->address);
	else
		config_format_endpoint(n->self.host, n->self.port, p->address, sizeof(p->address));
	return n->is_isolated || n->is_address_gone ||
	       (!p->has_reached_self &&
	        (n->self.listen_port != 0 || strcmp(p->address, n->address) != 0));
}

void clone_look_for_original(struct node *n)
{
	struct node_probe *p = &n->probe;
	uint16_t port;

	p->due_ms = clock_mono_ms() + PROBE_MS;
	if (p->conn != NULL || !choose_probed_address(n))
		return;
	if (config_parse_endpoint(p->address, p->host, &port) != 0) {
		own_address_log_missing(n);
		return;
	}
	p->identity = n->identity;
	p->identity.hello.node_id = 0;
	p->identity.hello.run = clock_random_u64() | 1;
	p->identity.judge = NULL;
	p->has_reached_self = false;
	n->closing++;
	p->conn = net_dial(n->loop, &p->identity, &n->limits, p->host, port, n->id, &probe_handler,
	                   n);
}

/* ---- the event loop ---- */

static void report_change(struct node *n)
{
	struct rfs_err err = {0};

	n->was_clone = !n->was_clone;
	if (n->was_clone) {
		(void)explain_clone(n, &err);
		log_error("%s", err.msg);
	} else {
		log_info("this process is no longer considered a clone, and serves as node %llu "
		         "again",
		         ull(n->id));
	}
	datadir_note_failure(n->dir.lock_fd, n->was_clone ? &err : NULL);
}

static void close_connections(struct node *n)
{
	for (struct node_conn *c = n->conns; c != NULL; c = c->next)
		net_conn_close(c->net);
	for (struct node_peer *p = n->peers; p != NULL; p = p->next)
		if (p->net != NULL)
			net_conn_close(p->net);
}

void clone_work(struct node *n)
{
	if (clock_mono_ms() >= n->probe.due_ms)
		clone_look_for_original(n);
	if (n->was_clone != replica_is_clone(n->replica))
		report_change(n);
	if (n->was_clone)
		close_connections(n);
}
