/* The connection to one node: open it, and open it again after a failure. */
#include "link.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../base/retry.h"

/* The client connects to a node again after a random time from MIN to MAX; after ALIEN if the node
 * refuses this client permanently; after HINT if another node says that this node leads. */
#define CLIENT_REDIAL_MIN_MS   20u
#define CLIENT_REDIAL_MAX_MS   500u
#define CLIENT_REDIAL_ALIEN_MS 2000u
#define CLIENT_REDIAL_HINT_MS  100u

/* How long the client connects only to client_opts.likely_leader. */
#define CLIENT_HEAD_START_MS 100u

/* If a node sends nothing for this time after a status request, the client connects to it again. */
#define CLIENT_SILENT_MS 3000u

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
static void link_note_error(const struct link *l, const char *what)
{
	struct links *ls = l->links;
	char name[CLIENT_NAME_BYTES + 64], text[sizeof(name) + 512];
	size_t n = strlen(l->address);

	if (strncmp(what, l->address, n) == 0 && strncmp(what + n, ": ", 2) == 0)
		what += n + 2;
	link_describe(l, name, sizeof(name));
	(void)snprintf(text, sizeof(text), "%s: %s", name, what);
	(void)snprintf(ls->conn_error, sizeof(ls->conn_error), "%.255s", text);
	memcpy(ls->core->last_error, ls->conn_error, sizeof(ls->conn_error));
}

/* ---- the table of nodes ---- */

static void set_address(struct link *l, const char *host, uint16_t port)
{
	(void)snprintf(l->host, sizeof(l->host), "%s", host);
	l->port = port;
	config_format_endpoint(l->host, l->port, l->address, sizeof(l->address));
}

static void link_init(struct link *l, struct links *ls, unsigned slot, raft_id id, const char *host,
                      uint16_t port)
{
	*l = (struct link){ls, slot, id, .asked_ms = CLIENT_NEVER, .down_ms = client_now(ls->core)};
	set_address(l, host, port);
}

/* Returns an unused link, or the link of an unconnected node that the caller has not named. */
static struct link *find_free_link(struct links *ls)
{
	if (ls->n < CONFIG_NODES_MAX) {
		struct link *l = mem_zalloc(sizeof(*l));

		l->slot = (unsigned)ls->n;
		ls->nodes[ls->n++] = l;
		return l;
	}
	for (size_t i = 0; i < ls->n; i++) {
		struct link *l = ls->nodes[i];

		if (!l->given && l->conn == NULL && l != ls->hinted)
			return l;
	}
	return NULL;
}

static struct link *link_add(struct links *ls, raft_id id, const char *host, uint16_t port)
{
	struct link *l = find_free_link(ls);

	if (l == NULL)
		return NULL;
	link_init(l, ls, l->slot, id, host, port);
	client_schedule(ls->core);
	return l;
}

struct link *link_find(const struct links *ls, raft_id id, const char *host, uint16_t port)
{
	for (size_t i = 0; i < ls->n && id != 0; i++)
		if (ls->nodes[i]->id == id)
			return ls->nodes[i];
	for (size_t i = 0; i < ls->n; i++) {
		struct link *l = ls->nodes[i];

		if (l->port == port && strcmp(l->host, host) == 0 && (id == 0 || l->id == 0))
			return l;
	}
	return NULL;
}

struct link *link_of_node(struct links *ls, const struct config_node *node)
{
	/* After hosts have swapped their addresses, a contact is not the node that had its address. */
	struct link *l = node->is_contact ? NULL : link_find(ls, node->id, node->host, node->port);

	if (l == NULL && !node->is_witness)
		l = link_add(ls, node->id, node->host, node->port);
	if (l != NULL)
		l->given = true;
	return l;
}

struct link *link_learn(struct links *ls, raft_id id, const char *address)
{
	char host[CONFIG_HOST_MAX + 1];
	struct link *l;
	uint16_t port;

	if (id == 0 || ls->core->opts.only_given_nodes ||
	    config_parse_endpoint(address, host, &port) != 0)
		return NULL;
	l = link_find(ls, id, host, port);
	if (l == NULL)
		return link_add(ls, id, host, port);
	if (l->id == 0)
		l->id = id;
	if (!l->up && (l->port != port || strcmp(l->host, host) != 0)) {
		(void)snprintf(l->other_host, sizeof(l->other_host), "%s", host);
		l->other_port = port;
	}
	return l;
}

struct link *link_of_conn(struct links *ls, const struct client_conn *conn)
{
	for (size_t i = 0; i < ls->n; i++)
		if (ls->nodes[i]->conn == conn)
			return ls->nodes[i];
	return ls->forward.conn == conn ? &ls->forward : NULL;
}

void links_init(struct links *ls, struct client_core *core)
{
	*ls = (struct links){.core = core};
	(void)snprintf(ls->cluster, sizeof(ls->cluster), "%s", core->opts.cluster);
	link_init(&ls->forward, ls, CONFIG_NODES_MAX, 0, "", 0);
	for (size_t i = 0; i < core->opts.n_nodes; i++)
		(void)link_of_node(ls, &core->opts.nodes[i]);
	if (link_find(ls, core->opts.likely_leader, "", 0) != NULL)
		ls->others_at_ms = client_now(core) + CLIENT_HEAD_START_MS;
}

void links_free(struct links *ls)
{
	for (size_t i = 0; i < ls->n; i++)
		free(ls->nodes[i]);
}

/* ---- connecting ---- */

/* The request that goes with a hello names no state for the node to check, and cannot follow a probe.
 *
 * Without TLS, the request still waits for the answer to the hello, because only that answer identifies the node.
 * Mounts do not set asks_with_hello, because their first status request measures the distance to each node. */
static bool may_ask_with_hello(const struct link *l)
{
	const struct links *ls = l->links;

	for (size_t i = 0; i < WIRE_SEEN_KINDS; i++)
		if (ls->question.seen[i].pos.index != 0)
			return false;
	return ls->core->opts.asks_with_hello && ls->question.session == 0 && !l->was_up &&
	       !link_is_forwarded(l);
}

void link_dial(struct link *l)
{
	struct client_core *core = l->links->core;
	const struct client_dial to = {.host = l->host,
	                               .port = l->port,
	                               .node = link_is_forwarded(l) ? l->through : l->id,
	                               .cluster = l->links->cluster,
	                               .forward = link_is_forwarded(l),
	                               .status_id = may_ask_with_hello(l) ? ++core->last_id : 0};

	l->asked_with_hello = to.status_id != 0;
	l->dialed_ms = client_now(core);
	l->named_cluster = to.cluster[0] != '\0';
	l->conn = core->shell.dial(core->shell.ctx, &to);
}

static uint64_t next_dial_at(const struct link *l)
{
	const struct links *ls = l->links;

	return max_u64(max_u64(l->dial_at_ms, l->spared_until_ms), l->id != ls->core->opts.likely_leader ? ls->others_at_ms : 0);
}

void links_dial_others(struct links *ls)
{
	if (ls->others_at_ms != 0)
		client_schedule(ls->core);
	ls->others_at_ms = 0;
}

void link_dial_soon(struct link *l)
{
	uint64_t soon = l->dialed_ms == 0 ? 0 : l->dialed_ms + CLIENT_REDIAL_HINT_MS;

	links_dial_others(l->links);
	if (l->conn == NULL && l->dial_at_ms > soon) {
		l->dial_at_ms = soon;
		client_schedule(l->links->core);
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

void link_redirect(struct links *ls, raft_id id, const char *host, uint16_t port)
{
	struct link *l = link_find(ls, id, host, port);

	if (l == NULL && !ls->core->opts.only_given_nodes)
		(void)link_add(ls, id, host, port);
	if (l == NULL || l->up || (l->port == port && strcmp(l->host, host) == 0))
		return;
	(void)snprintf(l->other_host, sizeof(l->other_host), "%s", host);
	l->other_port = port;
	if (l->conn != NULL) {
		ls->core->shell.close(l->conn); /* link_disconnected() swaps the addresses */
	} else {
		swap_addresses(l);
		link_dial_soon(l);
	}
}

/* Mark a connection as lost. The connection itself may be closed later. */
static bool set_link_down(struct link *l)
{
	if (!l->up)
		return false;
	l->up = l->usable = l->lists_mounts = l->refuses_reads = false;
	l->asked_ms = CLIENT_NEVER;
	l->down_ms = client_now(l->links->core);
	l->leader_id = l->cluster_id = 0;
	l->round_trip_us = 0;
	return true;
}

bool link_close(struct link *l, const struct rfs_err *why)
{
	if (why->code != 0)
		link_note_error(l, why->msg);
	if (l->conn != NULL)
		l->links->core->shell.close(l->conn);
	return set_link_down(l);
}

/* ---- events of the connection ---- */

void link_connected(struct link *l, raft_id node)
{
	l->setup_ms = client_now(l->links->core) - l->dialed_ms;
	if (l->asked_with_hello)
		l->asked_ms = l->last_asked_ms = client_now(l->links->core);
	if (l->was_up) {
		l->links->reconnects++;
		/* If the link drops large packets, the node's status must not arrive either. */
		l->links->core->shell.probe(l->conn);
	}
	l->up = l->was_up = true;
	l->complained = l->tried = false;
	l->busy_span_ms = 0;
	l->refused = 0;
	/* The peer of a forwarded connection is the node that forwards. The leader's id will be in
	 * its status message. */
	if (!link_is_forwarded(l)) {
		l->id = node;
		l->retry_span_ms = 0;
	}
	/* If the caller has not named the cluster, the node's status shows to which cluster it
	 * belongs: check_cluster(). */
	l->usable = l->named_cluster;
}

/* Whether connecting again is useless until somebody changes a configuration or a program. */
static bool is_permanent_refusal(int code)
{
	return code == RFS_EIDENTITY || code == RFS_EVERSION;
}

/* Returns the error code if every node that answers refuses this client, otherwise 0. If the client
 * has not tried a node yet, the result is 0, because that node may accept the client. */
int links_refused(const struct links *ls)
{
	int code = 0;

	for (size_t i = 0; i < ls->n; i++) {
		const struct link *l = ls->nodes[i];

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

/* The node has accepted the connection, and has not finished the handshake. If a whole crowd tried again at once, most
 * attempts would time out. So the pause doubles, until it fits the time that the node needs for all of them. */
static void spare_busy_node(struct link *l)
{
	const struct client_core *core = l->links->core;

	l->busy_span_ms = (uint32_t)clamp_u64(2, 2ull * l->busy_span_ms, WIRE_CROWD_PAUSE_MS);
	l->spared_until_ms = client_now(core) + core->shell.random(core->shell.ctx) % (l->busy_span_ms * l->links->most_clients);
}

bool link_disconnected(struct link *l, const struct rfs_err *why)
{
	struct links *ls = l->links;
	const struct client_shell *sh = &ls->core->shell;
	uint64_t wait_ms = retry_ms(&l->retry_span_ms, CLIENT_REDIAL_MIN_MS, CLIENT_REDIAL_MAX_MS,
	                            sh->random(sh->ctx));

	if (why->code != 0) {
		link_note_error(l, why->msg);
		log_refusal(l, why);
	}
	links_dial_others(ls);
	l->tried = true;
	l->end_code = why->code;
	l->refused = is_permanent_refusal(why->code) ? why->code : 0;
	l->is_stranger = why->is_stranger;
	if (l->refused != 0) {
		memcpy(ls->refusal, ls->conn_error, sizeof(ls->refusal));
		wait_ms = CLIENT_REDIAL_ALIEN_MS;
	}
	if (!l->up && ls->most_clients >= WIRE_CROWD_MIN && sh->was_accepted(l->conn))
		spare_busy_node(l);
	l->dial_at_ms = client_now(ls->core) + wait_ms;
	swap_addresses(l);
	l->conn = NULL;
	return set_link_down(l);
}

/* ---- messages ---- */

void link_send_in_turn(struct link *l, enum frame_type type, const void *message)
{
	l->links->core->shell.send(l->conn, type, message);
}

void link_send(struct link *l, enum frame_type type, const void *message)
{
	client_schedule(l->links->core);
	link_send_in_turn(l, type, message);
}

void link_request_status(struct link *l, uint64_t id)
{
	l->links->question.id = id;
	link_send(l, FRAME_STATUS_REQUEST, &l->links->question);
}

void link_ask(struct link *l)
{
	struct client_core *core = l->links->core;

	if (!l->up || l->asked_ms != CLIENT_NEVER)
		return;
	l->asked_ms = l->last_asked_ms = client_now(core);
	l->asked_us = client_exact_us(core);
	link_request_status(l, ++core->last_id);
}

/* Check that a node belongs to the client's cluster. If the caller has not named a cluster, this is
 * the cluster of the first node that answers. The caller's list of nodes may mix two clusters. */
static int check_cluster(struct link *l, const struct wire_status *st, struct rfs_err *err)
{
	struct links *ls = l->links;

	if (l->usable)
		return 0;
	if (ls->cluster[0] == '\0')
		(void)snprintf(ls->cluster, sizeof(ls->cluster), "%s", st->cluster);
	if (strcmp(ls->cluster, st->cluster) != 0)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "the node belongs to cluster \"%s\", not to \"%s\"", st->cluster,
		                   ls->cluster);
	l->usable = true;
	return 0;
}

/* Nodes that start without their disks can found a second cluster, with the same name, addresses and certificates. */
static int check_cluster_id(struct link *l, const struct wire_status *st, struct rfs_err *err)
{
	const uint64_t own = l->links->cluster_id;
	/* An empty follower may be catching up. */
	const bool is_known = st->cluster_id != FS_CLUSTER_EMPTY || st->seen.verdict == WIRE_SEEN_LOST;

	l->cluster_id = st->cluster_id;
	if (own == 0 || st->cluster_id == 0 || st->cluster_id == own || !is_known)
		return 0;
	return rfs_err_set(err, -ESTALE,
	                   "the node belongs to another cluster of the same name. If its data directory "
	                   "is not mounted, mount it. To use the new cluster, restart this program");
}

void link_note_data(struct link *l)
{
	if (l->links->cluster_id == 0 && l->cluster_id != FS_CLUSTER_EMPTY)
		l->links->cluster_id = l->cluster_id;
}

int link_take_status(struct link *l, const struct wire_status *st, struct rfs_err *err)
{
	const bool was_asked = l->asked_ms != CLIENT_NEVER; /* nodes also send their status unasked */

	l->asked_ms = CLIENT_NEVER;
	if (check_cluster(l, st, err) != 0 || check_cluster_id(l, st, err) != 0)
		return err->code;
	if (was_asked && !l->asked_with_hello)
		l->round_trip_us = client_exact_us(l->links->core) - l->asked_us + 1;
	l->asked_with_hello = false;
	l->disk_lag_us = st->is_disk_slow && st->sync_us > st->others_sync_us
	                         ? st->sync_us - st->others_sync_us
	                         : 0;
	l->leader_id = st->leader_id;
	l->cluster_version = st->protocol_version;
	l->n_clients = st->clients;
	l->links->most_clients = max_u64(l->links->most_clients, min_u64(st->clients, WIRE_CROWD_MAX));
	if (l->leader_id != l->id)
		links_dial_others(l->links);
	l->lists_mounts = !st->is_witness; /* a report can name a file */
	l->refuses_reads =
	        st->is_damaged || st->is_diverged || st->seen.verdict == WIRE_SEEN_DIFFERS;
	if (link_is_forwarded(l))
		l->id = st->node_id;
	for (size_t i = 0; i < st->n_members; i++)
		if (!st->members[i].is_witness)
			(void)link_learn(l->links, st->members[i].id, st->members[i].address);
	return 0;
}

uint64_t link_silent_at(const struct link *l)
{
	return l->asked_ms != CLIENT_NEVER
	               ? link_limit_at(l, max_u64(l->asked_ms, l->heard_ms), CLIENT_DOUBT_MS)
	               : CLIENT_NEVER;
}

/* ---- the turn ---- */

/* The time at which the node must have answered the status request. While a connection transfers
 * much data, the answer can be late, so every message from the node extends this time. */
static uint64_t status_due_at(const struct link *l)
{
	return l->asked_ms != CLIENT_NEVER
	               ? link_give_up_at(l, max_u64(l->asked_ms, l->heard_ms), CLIENT_SILENT_MS)
	               : CLIENT_NEVER;
}

int link_work(struct link *l, struct rfs_err *err)
{
	uint64_t now = client_now(l->links->core);

	if (l->conn == NULL && next_dial_at(l) <= now)
		link_dial(l);
	/* Messages of the node may still arrive while none gets there. */
	if (l->up && quality_is_stuck(&l->quality) &&
	    l->quality.facts.connection == l->links->core->shell.facts(l->conn).connection)
		return rfs_err_set(err, -ETIMEDOUT,
		                   "its host has not acknowledged a packet for seconds; connecting again");
	if (!l->up || status_due_at(l) > now)
		return 0;
	return rfs_err_set(err, -ETIMEDOUT, "the node has not answered for %u ms; connecting again",
	                   CLIENT_SILENT_MS);
}

uint64_t links_due(const struct links *ls)
{
	uint64_t due = CLIENT_NEVER;

	for (size_t i = 0; i < ls->n && ls->core->closing == CLOSE_NOT; i++) {
		const struct link *l = ls->nodes[i];

		if (l->conn == NULL)
			due = min_u64(due, next_dial_at(l));
		else if (l->up)
			due = min_u64(due, status_due_at(l));
		if (l->up && (l->quality.blocked_ms != 0 || quality_is_moving(&l->quality)))
			due = min_u64(due, ls->sampled_ms + QUALITY_SAMPLE_MS);
	}
	return due;
}
