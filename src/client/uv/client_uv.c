/* Implements struct client_shell (shell.h) for the real programs, with libuv's timers, the machine's clocks, TCP and
 * TLS. */
#include "client_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../net/carrier.h"
#include "../../net/revocation.h"
#include "../../tls/managed.h"
#include "../../tls/signature.h"
#include "../client.h"
#include "../shell.h"
#include "node_list.h"

#define SHELL_MAGIC 0x7368656cu
#define CONN_MAGIC  0x636f6e6eu
/* Messages are sent when client_turn() ends, or as soon as this many bytes are waiting. */
#define FLUSH_BYTES (1u << 20)

struct shell {
	uint32_t magic;
	uv_loop_t *loop;
	struct client *client;
	struct tls_context *tls;
	struct revocation *revocation;
	struct node_list *node_list; /* NULL: there is no cluster file to read again */
	/* The nodes that run on this machine behind NAT (config_node.is_local). */
	struct config_node *local;
	size_t n_local;
	uint32_t owner;
	struct net_limits limits;
	struct carrier carrier;
	/* Runs client_turn(). An active idle handle keeps the event loop from blocking, so the call follows
	 * immediately. */
	uv_idle_t work;
	uv_timer_t timer;
	uint64_t timer_at_ms; /* when the timer fires; UINT64_MAX: it is stopped */
	struct client_conn *conns;
	unsigned n_handles; /* libuv handles that are not closed yet */
};

struct client_conn {
	uint32_t magic;
	struct shell *shell;
	struct net_conn *net;
	struct net_identity identity;
	bool dirty; /* the connection has data to flush when client_turn() ends */
	struct client_conn *prev, *next;
};

static struct shell *shell_of(void *ctx)
{
	struct shell *sh = ctx;

	RFS_MAGIC_CHECK(sh, SHELL_MAGIC);
	return sh;
}

/* ---- stopping ---- */

static void free_if_gone(struct shell *sh)
{
	struct client *c = sh->client;

	if (sh->n_handles > 0 || sh->conns != NULL)
		return;
	sh->magic = 0;
	free(sh->local);
	free(sh);
	client_free(c);
}

static void shell_on_handle_closed(uv_handle_t *h)
{
	struct shell *sh = shell_of(h->data);

	sh->n_handles--;
	free_if_gone(sh);
}

static void close_handles(void *ctx)
{
	struct shell *sh = shell_of(ctx);

	/* revocation_stop() frees the text that the client has borrowed, so clear the client's pointer first. */
	client_set_revoked(sh->client, NULL);
	revocation_stop(sh->revocation);
	sh->revocation = NULL;
	carrier_stop(&sh->carrier);
	node_list_stop(sh->node_list);
	sh->node_list = NULL;
	uv_close((uv_handle_t *)&sh->work, shell_on_handle_closed);
	uv_close((uv_handle_t *)&sh->timer, shell_on_handle_closed);
}

/* ---- time ---- */

static uint64_t read_loop_ms(void *ctx)
{
	return uv_now(shell_of(ctx)->loop);
}

static uint64_t read_exact_us(void *)
{
	return clock_mono_ns() / 1000;
}

static uint64_t read_date_ms(void *)
{
	return clock_real_ns() / 1000000;
}

static uint64_t draw_random(void *)
{
	return clock_random_u64();
}

static void shell_on_idle(uv_idle_t *h)
{
	struct shell *sh = shell_of(h->data);
	struct client_conn *conn;

	(void)uv_idle_stop(&sh->work);
	client_turn(sh->client);
	DL_FOREACH (sh->conns, conn) {
		if (conn->dirty)
			net_conn_flush(conn->net);
		conn->dirty = false;
	}
}

static void shell_on_timer(uv_timer_t *h)
{
	struct shell *sh = shell_of(h->data);

	sh->timer_at_ms = UINT64_MAX;
	rfs_check(uv_idle_start(&sh->work, shell_on_idle) == 0);
}

/* Schedule client_turn() for `at_ms`. If the timer is already set to an earlier time, leave it: the early call finds no
 * work, and sets the timer again. So most calls need not change the timer. */
static void wake_at(void *ctx, uint64_t at_ms)
{
	struct shell *sh = shell_of(ctx);
	uint64_t now = uv_now(sh->loop);

	if (at_ms == 0) {
		rfs_check(uv_idle_start(&sh->work, shell_on_idle) == 0);
	} else if (at_ms < sh->timer_at_ms) {
		sh->timer_at_ms = at_ms;
		rfs_check(uv_timer_start(&sh->timer, shell_on_timer, at_ms > now ? at_ms - now : 0,
		                         0) == 0);
	}
}

/* ---- nodes on this machine ---- */

static void keep_local_nodes(struct shell *sh, const struct config_node *nodes, size_t n)
{
	sh->n_local = 0;
	for (size_t i = 0; i < n; i++) {
		if (!nodes[i].is_local)
			continue;
		sh->local = mem_realloc(sh->local, (sh->n_local + 1) * sizeof(*sh->local));
		sh->local[sh->n_local++] = nodes[i];
	}
}

static void shell_on_node_list(void *ctx, const struct config_node *nodes, size_t n)
{
	struct shell *sh = shell_of(ctx);

	keep_local_nodes(sh, nodes, n);
	client_list_nodes(sh->client, nodes, n);
}

/* If `to` is the public address of a node on this machine, return that node's listening address instead. The client
 * knows only public addresses, and many routers do not let a machine reach its own. */
static struct client_dial bypass_nat(const struct shell *sh, struct client_dial to)
{
	for (size_t i = 0; i < sh->n_local; i++) {
		const struct config_node *n = &sh->local[i];

		if (n->port == to.port && strcmp(n->host, to.host) == 0) {
			to.host = config_local_host(n->listen_host);
			to.port = n->listen_port;
			break;
		}
	}
	return to;
}

/* ---- connections ---- */

static struct client_conn *conn_of(struct net_conn *net)
{
	struct client_conn *conn = net_conn_ctx(net);

	RFS_MAGIC_CHECK(conn, CONN_MAGIC);
	return conn;
}

static void pass_on_revocation(void *ctx)
{
	struct shell *sh = shell_of(ctx);

	client_set_revoked(sh->client, revocation_reason(sh->revocation));
}

static void conn_on_ready(struct net_conn *net)
{
	struct client_conn *conn = conn_of(net);

	pass_on_revocation(conn->shell);
	client_connected(conn->shell->client, conn, net_conn_peer(net)->id);
}

static void conn_on_frame(struct net_conn *net, const struct frame *f)
{
	struct client_conn *conn = conn_of(net);

	client_receive(conn->shell->client, conn, f);
}

static void conn_on_close(struct net_conn *net, const struct rfs_err *err)
{
	struct client_conn *conn = conn_of(net);
	struct shell *sh = conn->shell;

	pass_on_revocation(sh);
	client_disconnected(sh->client, conn, err);
	if (err->code != 0)
		node_list_refresh(sh->node_list);
	DL_DELETE(sh->conns, conn);
	buf_free(&conn->identity.first_frames);
	conn->magic = 0;
	free(conn);
	free_if_gone(sh);
}

static struct client_conn *dial_node(void *ctx, const struct client_dial *to)
{
	static const struct net_handler handler = {
	        .on_ready = conn_on_ready, .on_frame = conn_on_frame, .on_close = conn_on_close};
	struct client_conn *conn = mem_zalloc(sizeof(*conn));
	struct shell *sh = shell_of(ctx);
	const struct client_dial at = bypass_nat(sh, *to);

	RFS_MAGIC_SET(conn, CONN_MAGIC);
	conn->shell = sh;
	conn->identity = (struct net_identity){.hello.forward = to->forward,
	                                       .accepts_witness = to->is_for_status,
	                                       .status_request.id = to->status_id,
	                                       .tls = sh->tls,
	                                       .revocation = sh->revocation,
	                                       .owner = sh->owner};
	(void)snprintf(conn->identity.hello.cluster, sizeof(conn->identity.hello.cluster), "%s",
	               to->cluster);
	conn->net = net_dial(sh->loop, &conn->identity, &sh->limits, at.host, at.port, at.node,
	                     &handler, conn);
	DL_APPEND(sh->conns, conn);
	return conn;
}

static void send_message(struct client_conn *conn, enum frame_type type, const void *message)
{
	struct buf *out = net_conn_out(conn->net);

	wire_put(out, type, message);
	conn->dirty = true;
	if (out->len >= FLUSH_BYTES)
		net_conn_flush(conn->net);
}

static void send_with_hello(struct client_conn *conn, enum frame_type type, const void *message)
{
	wire_put(&conn->identity.first_frames, type, message);
}

static size_t count_unsent_bytes(const struct client_conn *conn)
{
	return net_conn_queued(conn->net);
}

static uint64_t measure_lookup_ms(const struct client_conn *conn)
{
	return net_conn_lookup_ms(conn->net);
}

static bool was_conn_accepted(const struct client_conn *conn)
{
	return net_conn_was_accepted(conn->net);
}

static struct link_facts get_facts(const struct client_conn *conn)
{
	return net_conn_facts(conn->net);
}

static void send_probe(struct client_conn *conn)
{
	net_conn_probe(conn->net, LINK_PROBE_BOTH_WAYS);
}

/* Flush before closing, because a client may send its last message and close the connection within one
 * client_turn(). */
static void close_conn(struct client_conn *conn)
{
	if (conn->dirty)
		net_conn_flush(conn->net);
	net_conn_close(conn->net);
}

/* ---- splits ---- */

static void carry_split(void *ctx, const char *address, const struct wire_split *m)
{
	struct shell *sh = shell_of(ctx);
	char host[CONFIG_HOST_MAX + 1];
	struct client_dial to = {.host = host};

	if (config_parse_endpoint(address, host, &to.port) != 0)
		return;
	to = bypass_nat(sh, to);
	carrier_send(&sh->carrier, address, to.host, to.port, m);
}

static void shell_on_split(void *ctx, const char *address, const struct wire_split *m)
{
	client_take_split(shell_of(ctx)->client, address, m);
}

/* ---- managed certificates ---- */

static const struct roster *get_roster(void *ctx)
{
	return tls_managed_roster(shell_of(ctx)->tls);
}

static struct wire_renewal describe_roster(void *ctx)
{
	const struct tls_context *tls = shell_of(ctx)->tls;
	const struct roster *r = tls_managed_roster(tls);

	return (struct wire_renewal){.generation = r->generation,
	                             .version = r->version,
	                             .needs_cert = tls_managed_needs_cert(tls),
	                             .expiry_s = tls_context_expiry_s(tls, NULL)};
}

static bool take_roster(void *ctx, const struct wire_roster *m, struct rfs_err *err)
{
	struct tls_context *tls = shell_of(ctx)->tls;
	struct roster r;
	bool is_new;

	if (roster_decode(&r, m->roster, m->roster_len, err) != 0)
		return false;
	is_new = tls_managed_take_roster(tls, &r);
	roster_free(&r);
	tls_managed_take_cert(tls, m->cert);
	return is_new;
}

/* ---- creating ---- */

static struct shell *shell_new(uv_loop_t *loop, const struct client_opts *opts)
{
	struct shell *sh = mem_alloc(sizeof(*sh));

	*sh = (struct shell){.loop = loop,
	                     .tls = opts->tls,
	                     .owner = opts->owner,
	                     .limits = NET_LIMITS_DEFAULT,
	                     .carrier = {loop, opts->tls, opts->owner, shell_on_split, .ctx = sh},
	                     .timer_at_ms = UINT64_MAX,
	                     .n_handles = 2};
	RFS_MAGIC_SET(sh, SHELL_MAGIC);
	rfs_check(sh->limits.queue_bytes_max >= CLIENT_QUEUED_BYTES_MAX + RAFT_ENTRY_BYTES_MAX);
	rfs_check(uv_idle_init(loop, &sh->work) == 0);
	rfs_check(uv_timer_init(loop, &sh->timer) == 0);
	sh->work.data = sh->timer.data = sh;
	keep_local_nodes(sh, opts->nodes, opts->n_nodes);
	return sh;
}

struct client *client_new(uv_loop_t *loop, const struct client_opts *opts)
{
	struct shell *sh = shell_new(loop, opts);
	bool renews = tls_managed_writes_files(opts->tls) && !opts->shares_tls_with_node;
	const struct client_shell functions = {.ctx = sh,
	                                       .now_ms = read_loop_ms,
	                                       .exact_us = read_exact_us,
	                                       .date_ms = read_date_ms,
	                                       .random = draw_random,
	                                       .wake = wake_at,
	                                       .dial = dial_node,
	                                       .send = send_message,
	                                       .send_with_hello = send_with_hello,
	                                       .unsent_bytes = count_unsent_bytes,
	                                       .lookup_ms = measure_lookup_ms,
	                                       .facts = get_facts,
	                                       .probe = send_probe,
	                                       .close = close_conn,
	                                       .was_accepted = was_conn_accepted,
	                                       .describe_roster = renews ? describe_roster : NULL,
	                                       .take_roster = renews ? take_roster : NULL,
	                                       .roster = renews ? get_roster : NULL,
	                                       .has_signed_report =
	                                               renews ? signature_fits_report : NULL,
	                                       .carry_split = carry_split,
	                                       .stopped = close_handles};
	struct client_opts with_role = *opts;

	with_role.is_reader = opts->tls != NULL && tls_context_name(opts->tls)->role == CERT_READER;
	uv_update_time(loop);
	sh->client = client_open(&functions, &with_role);
	if (opts->cluster_file != NULL && opts->cluster_file[0] != '\0')
		sh->node_list = node_list_new(loop, opts->cluster_file, shell_on_node_list, sh);
	if (opts->tls_dir != NULL)
		sh->revocation =
		        revocation_start(loop, opts->tls, opts->tls_dir, pass_on_revocation, sh);
	pass_on_revocation(sh);
	return sh->client;
}
