/* The connection to one node: open it, dispatch its messages, and open it again after a failure. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "client_priv.h"

static const struct net_handler link_handler;

static void link_describe(const struct link *l, char *out, size_t size)
{
	if (link_is_forwarded(l))
		(void)snprintf(out, size, "the leader, reached through node %llu at %s",
		               (unsigned long long)l->through, l->address);
	else if (l->id != 0)
		(void)snprintf(out, size, "node %llu %s", (unsigned long long)l->id, l->address);
	else
		(void)snprintf(out, size, "node %s", l->address);
}

/* Store the error `what` of a connection, with the name of the node. If the error already begins
 * with the node's address, do not repeat the address. */
static void link_note_error(struct client *c, const struct link *l, const char *what)
{
	char name[CLIENT_NAME_BYTES + 64], text[sizeof(name) + 512];
	size_t n = strlen(l->address);

	if (strncmp(what, l->address, n) == 0 && strncmp(what + n, ": ", 2) == 0)
		what += n + 2;
	link_describe(l, name, sizeof(name));
	(void)snprintf(text, sizeof(text), "%s: %s", name, what);
	(void)snprintf(c->conn_error, sizeof(c->conn_error), "%.255s", text);
	memcpy(c->last_error, c->conn_error, sizeof(c->last_error));
}

/* ---- the table of nodes ---- */

static void set_address(struct link *l, const char *host, uint16_t port)
{
	(void)snprintf(l->host, sizeof(l->host), "%s", host);
	l->port = port;
	config_format_endpoint(l->host, l->port, l->address, sizeof(l->address));
}

void link_init(struct link *l, struct client *c, unsigned slot, raft_id id, const char *host,
               uint16_t port)
{
	memset(l, 0, sizeof(*l));
	RFS_MAGIC_SET(l, CLIENT_LINK_MAGIC);
	l->client = c;
	l->slot = slot;
	l->id = id;
	l->asked_ms = CLIENT_NEVER;
	l->down_ms = client_now(c);
	set_address(l, host, port);
}

/* Returns an unused link, or the link of an unconnected node that the caller has not named. */
static struct link *find_free_link(struct client *c)
{
	if (c->n_links < CONFIG_NODES_MAX) {
		struct link *l = mem_zalloc(sizeof(*l));

		l->slot = (unsigned)c->n_links;
		c->links[c->n_links++] = l;
		return l;
	}
	for (size_t i = 0; i < c->n_links; i++) {
		struct link *l = c->links[i];

		if (!l->given && l->conn == NULL && l != c->hinted && l != c->chosen)
			return l;
	}
	return NULL;
}

static struct link *link_add(struct client *c, raft_id id, const char *host, uint16_t port)
{
	struct link *l = find_free_link(c);

	if (l == NULL)
		return NULL;
	link_init(l, c, l->slot, id, host, port);
	client_schedule(c);
	return l;
}

struct link *link_find(const struct client *c, raft_id id, const char *host, uint16_t port)
{
	for (size_t i = 0; i < c->n_links && id != 0; i++)
		if (c->links[i]->id == id)
			return c->links[i];
	for (size_t i = 0; i < c->n_links; i++) {
		struct link *l = c->links[i];

		if (l->port == port && strcmp(l->host, host) == 0 && (id == 0 || l->id == 0))
			return l;
	}
	return NULL;
}

struct link *link_of_node(struct client *c, const struct config_node *node)
{
	struct link *l = link_find(c, node->id, node->host, node->port);

	if (l == NULL)
		l = link_add(c, node->id, node->host, node->port);
	if (l != NULL)
		l->given = true;
	return l;
}

struct link *link_learn(struct client *c, raft_id id, const char *address)
{
	char host[CONFIG_HOST_MAX + 1];
	struct link *l;
	uint16_t port;

	if (id == 0 || c->opts.only_given_nodes || config_parse_endpoint(address, host, &port) != 0)
		return NULL;
	l = link_find(c, id, host, port);
	if (l == NULL)
		return link_add(c, id, host, port);
	if (l->id == 0)
		l->id = id;
	if (!l->up && (l->port != port || strcmp(l->host, host) != 0)) {
		(void)snprintf(l->other_host, sizeof(l->other_host), "%s", host);
		l->other_port = port;
	}
	return l;
}

/* ---- connecting ---- */

void link_dial(struct link *l)
{
	struct client *c = l->client;
	bool forwarded = link_is_forwarded(l);

	l->dialed_ms = client_now(c);
	l->conn = net_dial(c->loop, forwarded ? &c->forward_identity : &c->identity, &c->limits,
	                   l->host, l->port, forwarded ? l->through : l->id, &link_handler, l);
	c->n_conns++;
}

void link_dial_soon(struct link *l)
{
	uint64_t soon = l->dialed_ms == 0 ? 0 : l->dialed_ms + CLIENT_REDIAL_HINT_MS;

	if (l->conn == NULL && l->dial_at_ms > soon) {
		l->dial_at_ms = soon;
		client_schedule(l->client);
	}
}

static void swap_addresses(struct link *l)
{
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port = l->port;

	if (l->other_host[0] == '\0')
		return;
	memcpy(host, l->host, sizeof(host));
	set_address(l, l->other_host, l->other_port);
	memcpy(l->other_host, host, sizeof(host));
	l->other_port = port;
}

/* Mark a connection as lost, and let all parts of the client handle the requests that they have
 * sent on it. The connection itself may be closed later. */
static void set_link_down(struct link *l, const struct rfs_err *why)
{
	if (!l->up)
		return;
	l->up = l->usable = l->dirty = false;
	l->asked_ms = CLIENT_NEVER;
	l->down_ms = client_now(l->client);
	l->leader_id = 0;
	route_link_lost(l);
	survey_link_lost(l, why);
	admin_link_lost(l);
	watch_link_lost(l);
	backup_link_lost(l, why);
}

void link_restart(struct link *l, const struct rfs_err *why)
{
	if (why->code != 0)
		link_note_error(l->client, l, why->msg);
	set_link_down(l, why);
	if (l->conn != NULL)
		net_conn_close(l->conn);
}

/* ---- events of the connection ---- */

static struct link *link_of(struct net_conn *conn)
{
	struct link *l = net_conn_ctx(conn);

	RFS_MAGIC_CHECK(l, CLIENT_LINK_MAGIC);
	return l;
}

static void link_on_ready(struct net_conn *conn)
{
	struct link *l = link_of(conn);
	struct client *c = l->client;

	if (c->closing == CLOSE_SHUT)
		return;
	if (l->was_up)
		c->reconnects++;
	l->up = l->was_up = true;
	l->complained = l->tried = false;
	l->refused = 0;
	/* The peer of a forwarded connection is the node that forwards. The leader's id will be in
	 * its status message. */
	if (!link_is_forwarded(l)) {
		l->id = net_conn_peer(conn)->id;
		l->retry_span_ms = 0;
	}
	/* If the caller has not named the cluster, the node's status shows to which cluster it
	 * belongs: check_cluster() in route.c. */
	l->usable = c->identity.cluster[0] != '\0';
	renewal_ask(l);
	route_ask(l);
}

/* Whether connecting again is useless until somebody changes a configuration or a program. */
static bool is_permanent_refusal(int code)
{
	return code == RFS_EIDENTITY || code == RFS_EVERSION;
}

/* Returns the error code if every node that answers refuses this client, otherwise 0. If the client
 * has not tried a node yet, the result is 0, because that node may accept the client. */
int links_refused(const struct client *c)
{
	int code = 0;

	for (size_t i = 0; i < c->n_links; i++) {
		const struct link *l = c->links[i];

		if (l->up || !l->tried)
			return 0;
		if (l->refused != 0)
			code = l->refused;
	}
	return code;
}

static void log_refusal(struct link *l, const struct rfs_err *err)
{
	char name[CLIENT_NAME_BYTES + 64];

	if (l->complained || !is_permanent_refusal(err->code))
		return;
	l->complained = true;
	link_describe(l, name, sizeof(name));
	log_warn("%s rejects this program, or is rejected by it: %s", name, err->msg);
}

static void link_on_close(struct net_conn *conn, const struct rfs_err *err)
{
	struct link *l = link_of(conn);
	struct client *c = l->client;
	uint64_t wait_ms =
	        net_retry_ms(&l->retry_span_ms, CLIENT_REDIAL_MIN_MS, CLIENT_REDIAL_MAX_MS);

	if (c->closing != CLOSE_SHUT) {
		if (err->code != 0) {
			link_note_error(c, l, err->msg);
			log_refusal(l, err);
		}
		l->tried = true;
		l->refused = is_permanent_refusal(err->code) ? err->code : 0;
		if (l->refused != 0)
			memcpy(c->refusal, c->conn_error, sizeof(c->refusal));
		set_link_down(l, err);
		if (l->refused != 0)
			wait_ms = CLIENT_REDIAL_ALIEN_MS;
		l->dial_at_ms = client_now(c) + wait_ms;
		swap_addresses(l);
	}
	l->conn = NULL;
	client_conn_gone(c);
}

static int dispatch(struct link *l, const struct frame *f, struct rfs_err *err)
{
	void *m = wire_get(f, err);

	if (m == NULL)
		return err->code;
	switch (f->type) {
	case FRAME_REPLY: route_take_reply(l, m); break;
	case FRAME_KEEP_ALIVE_REPLY: session_take_keep_alive(l->client, m); break;
	case FRAME_STATUS:
		route_take_status(l, m);
		survey_take_status(l, m);
		break;
	case FRAME_ADMIN_REPLY: admin_take_reply(l, m); break;
	case FRAME_ROSTER: renewal_take_roster(l->client, m, err); break;
	case FRAME_REVOKE: caching_take_revoke(l->client, m); break;
	case FRAME_EVENTS: watch_take_events(l, m); break;
	case FRAME_BACKUP_PART: backup_take_part(l, m); break;
	default:
		(void)rfs_err_set(err, RFS_EPROTO,
		                  "received a frame of type %u, which is not for clients", f->type);
	}
	free(m);
	return err->code;
}

static void link_on_frame(struct net_conn *conn, const struct frame *f)
{
	struct link *l = link_of(conn);
	struct client *c = l->client;
	struct rfs_err err = {0};

	if (!l->up || c->closing == CLOSE_SHUT)
		return;
	l->heard_ms = client_now(c);
	if (l == c->target)
		c->leader_heard_ms = client_now(c);
	if (dispatch(l, f, &err) != 0)
		link_restart(l, &err);
}

static const struct net_handler link_handler = {
        .on_ready = link_on_ready,
        .on_frame = link_on_frame,
        .on_close = link_on_close,
};

/* ---- the turn ---- */

struct buf *link_out_in_turn(struct link *l)
{
	l->dirty = true;
	return net_conn_out(l->conn);
}

struct buf *link_out(struct link *l)
{
	client_schedule(l->client);
	return link_out_in_turn(l);
}

/* The time at which the node must have answered the status request. While a connection transfers
 * much data, the answer can be late, so every message from the node extends this time. */
static uint64_t status_due_at(const struct link *l)
{
	if (l->asked_ms == CLIENT_NEVER)
		return CLIENT_NEVER;
	return (l->asked_ms > l->heard_ms ? l->asked_ms : l->heard_ms) + CLIENT_SILENT_MS;
}

static bool is_silent_too_long(const struct link *l, uint64_t now)
{
	return l->up && status_due_at(l) <= now;
}

void links_work(struct client *c)
{
	uint64_t now = client_now(c);

	for (size_t i = 0; i < c->n_links; i++) {
		struct link *l = c->links[i];
		struct rfs_err err = {0};

		if (l->conn == NULL && l->dial_at_ms <= now)
			link_dial(l);
		if (!is_silent_too_long(l, now))
			continue;
		(void)rfs_err_set(&err, -ETIMEDOUT,
		                  "the node has not answered for %u ms; connecting again",
		                  CLIENT_SILENT_MS);
		link_restart(l, &err);
	}
}

uint64_t links_due(const struct client *c)
{
	uint64_t due = CLIENT_NEVER;

	for (size_t i = 0; i < c->n_links && c->closing == CLOSE_NOT; i++) {
		const struct link *l = c->links[i];

		if (l->conn == NULL)
			due = client_earlier(due, l->dial_at_ms);
		else if (l->up)
			due = client_earlier(due, status_due_at(l));
	}
	return due;
}

static void link_flush(struct link *l)
{
	if (!l->dirty)
		return;
	l->dirty = false;
	net_conn_flush(l->conn);
}

void links_flush(struct client *c)
{
	for (size_t i = 0; i < c->n_links; i++)
		link_flush(c->links[i]);
	link_flush(&c->forward);
}
