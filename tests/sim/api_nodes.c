/* Runs etcd's API on each simulated server, with a simulated transport in place of src/api/transport/. Each call has
 * its own connection. */
#include <stdlib.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../src/api/api.h"
#include "../../src/api/exchange/exchange_priv.h"
#include "../../src/api/service.h"
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/replica/refusal.h"
#include "api_load.h"
#include "availability.h"
#include "node.h"

#define NEWS_US 100000u

struct connection {
	struct rpc *call;
	struct exchange exchange;
	struct api_client client;
	struct budget_account requests;
	bool has_begun, has_hung_up, has_met_pause;
	struct connection *prev, *next;
};

struct api_server {
	struct sim_node *node;
	struct sim_host *host; /* runs the client through which the API reaches the leader */
	struct api *api;       /* NULL until the node's process gets its first call */
	struct config config;
	struct config_node self;
	struct connection *connections;
	uint64_t wake_at_us;
	/* The node's last applied entry, and since when it is the last one, on the node's clock. */
	raft_index applied;
	uint64_t applied_us;
};

/* Returns the API server of `v`, or NULL if the node runs no API. */
static struct api_server *find_server(const struct sim_node *v)
{
	const struct sim_api *all = v->sim->api;

	return all != NULL && !v->is_clone && all->servers[v->at].api != NULL ? &all->servers[v->at]
	                                                                      : NULL;
}

/* ---- the API's interface to the simulated machine (struct api_shell) ---- */

static uint64_t read_mono_ns(void *server)
{
	return node_now_us(((struct api_server *)server)->node) * 1000;
}

static uint64_t read_real_ns(void *server)
{
	return node_date_us(((struct api_server *)server)->node) * 1000;
}

static uint64_t draw_random(void *server)
{
	return rng_next(&((struct api_server *)server)->node->sim->rng);
}

static void wake_node(void *server, uint64_t ms)
{
	struct api_server *sv = server;
	const uint64_t now_us = sv->node->sim->now_us, us = ms * 1000000 / sv->node->clock.rate + 1;

	if (sv->wake_at_us > now_us && sv->wake_at_us <= now_us + us)
		return;
	sv->wake_at_us = now_us + us;
	node_post(sv->node, us, SIM_WAKE);
}

static struct client *boot_client(void *server, const struct client_opts *opts)
{
	const struct api_server *sv = server;
	struct client_opts copy = *opts;

	host_boot(sv->host, &copy);
	return sv->host->client;
}

static void on_stopped(void *server)
{
	((struct api_server *)server)->api = NULL;
}

static void start_api(struct api_server *sv)
{
	const struct sim_node *v = sv->node;
	const struct api_opts opts = {v->replica, &sv->config, &sv->self, .stopped = on_stopped,
	                              .ctx = sv};

	sv->config = (struct config){.name = "sim",
	                             .key_mode = 0600,
	                             .session_timeout_ms = (uint32_t)v->sim->plan.session_ms,
	                             .protocol_version_max = node_version(v)};
	sv->self = host_node(v->sim, v->at);
	sv->wake_at_us = 0;
	sv->api = mem_zalloc(sizeof(*sv->api));
	sv->api->shell = (struct api_shell){sv,          read_mono_ns, read_real_ns,
	                                    draw_random, wake_node,    boot_client};
	api_service_start(sv->api, &opts);
}

/* ---- the network ---- */

static void cross_network(struct rpc *c, void (*arrive)(void *rpc))
{
	struct sim *s = c->sim;
	uint64_t late_us = sim_strikes(s, &s->plan.slow_message) ? rng_below(&s->rng, 500000) : 0;

	if (sim_strikes(s, &s->plan.old_message))
		late_us += rng_below(&s->rng, 5000000);
	if (late_us != 0)
		availability_interrupt(c->host, late_us);
	host_after(c->host, net_delay(s) + late_us, arrive, c);
}

static void end_call(struct rpc *c, const struct api_error *error)
{
	if (error != NULL)
		c->error = *error;
	c->has_ended = true;
	cross_network(c, api_client_receive);
}

static const struct api_error reset = {API_CANCELED, .text = "connection reset"};
static const struct api_error aborted = {API_CANCELED, .text = "the node has aborted its answer"};

static void accept_call(void *rpc)
{
	struct rpc *c = rpc;
	struct api_server *sv = &c->sim->api->servers[c->node->at];
	struct connection *conn;

	if (!c->node->up || c->is_closed) {
		end_call(c, &reset);
		return;
	}
	if (sv->api == NULL)
		start_api(sv);
	conn = mem_zalloc(sizeof(*conn));
	conn->call = c;
	DL_APPEND(sv->connections, conn);
	wake_node(sv, 0);
}

#define STREAM_NO_LEADER_US 5000000u /* NO_LEADER_MS of src/api/methods/streams.c */

bool rpc_has_met_outage(const struct rpc *c)
{
	const struct api_server *sv = &c->sim->api->servers[c->node->at];
	/* A node can refuse a call at once, for an outage that has just ended. */
	uint64_t since_us = MAX(c->sent_us, NEWS_US + 1) - NEWS_US;

	/* A watch has no end, so its earlier service proves nothing. */
	if (c->kind == RPC_WATCH && sim_true_us(c->sim) > since_us + STREAM_NO_LEADER_US)
		since_us = sim_true_us(c->sim) - STREAM_NO_LEADER_US;
	return availability_explains(&(struct failed_call){
	        c->host, .since_us = since_us, .server = sv->host->client != NULL ? sv->host : NULL,
	        .nodes = 1U << c->node->at});
}

void rpc_send(struct rpc *c)
{
	cross_network(c, accept_call);
}

static void notice_hang_up(void *rpc)
{
	const struct rpc *c = rpc;
	struct api_server *sv = &c->sim->api->servers[c->node->at];
	struct connection *conn;

	DL_SEARCH_SCALAR(sv->connections, conn, call, c);
	if (conn == NULL)
		return;
	conn->has_hung_up = true;
	wake_node(sv, 0);
}

void rpc_close(struct rpc *c)
{
	c->is_closed = true;
	if (!c->has_ended)
		cross_network(c, notice_hang_up);
}

/* ---- the transport ---- */

static bool allow_stream(struct exchange *)
{
	return true;
}

/* No notification is needed, because api_node_work() examines all connections in each turn of the node. */
static void ignore_change(struct exchange *)
{
}

static void receive_request(struct api *a, struct connection *conn)
{
	static const struct exchange_transport transport = {allow_stream, ignore_change};
	struct exchange *x = &conn->exchange;
	struct rpc *c = conn->call;
	struct buf request = {0};

	if (c->is_serializable && EXCUSED(ETCD_ALLOWS_OLD_REVISION))
		c->floor = c->sim->api->acknowledged[c->node->at];
	conn->has_begun = true;
	conn->requests.budget = &a->requests;
	conn->client.rights.job = access_id_of_name(fs_str_of(c->host->name)) | 1;
	api_client_init(&conn->client, a);
	exchange_init(x, a, &transport, &conn->requests);
	x->head.is_grpc = true;
	x->head.needs_leader = c->needs_leader;
	exchange_begin(x, NULL, &conn->client, "POST", rpc_path(c));
	rpc_encode(c, &request);
	exchange_add_input(x, request.data, request.len);
	if (c->kind != RPC_WATCH)
		exchange_end_input(x);
	buf_free(&request);
}

static void close_connection(struct api_server *sv, struct connection *conn,
                             const struct api_error *error)
{
	end_call(conn->call, error);
	conn->call->sim->totals.api_mid_entry += conn->has_met_pause;
	if (conn->has_begun)
		exchange_free(&conn->exchange);
	DL_DELETE(sv->connections, conn);
	free(conn);
}

static void send_answer(struct api_server *sv, struct connection *conn)
{
	struct exchange *x = &conn->exchange;
	struct rpc *c = conn->call;
	raft_index *acknowledged = &c->sim->api->acknowledged[sv->node->at];
	const bool has_output = exchange_has_unsent(x);
	char piece[1024];

	conn->has_met_pause |= replica_is_mid_entry(sv->node->replica);
	while (exchange_has_unsent(x))
		buf_put(&c->received, piece, exchange_read(x, piece, sizeof(piece)));
	if (has_output)
		*acknowledged = MAX(*acknowledged, c->made_at);
	if (x->is_ended)
		close_connection(sv, conn, x->is_aborted ? &aborted : x->error);
	else if (has_output)
		cross_network(c, api_client_receive);
}

/* ---- the node ---- */

/* A serializable read has the puts that its node has acknowledged, unless that node has stopped making progress. */
static void lower_floors_if_stalled(struct api_server *sv)
{
	const uint64_t now_us = node_now_us(sv->node);
	struct connection *conn;

	if (sv->applied_us == 0 || sv->applied != api_applied(sv->api)) {
		sv->applied = api_applied(sv->api);
		sv->applied_us = now_us;
	}
	if (now_us / 1000 - sv->applied_us / 1000 < API_CATCH_UP_MS)
		return;
	DL_FOREACH (sv->connections, conn)
		if (conn->call->is_serializable && conn->call->floor > sv->applied &&
		    EXCUSED(ETCD_ALLOWS_OLD_REVISION))
			conn->call->floor = sv->applied;
}

void api_node_work(struct sim_node *v)
{
	struct api_server *sv = find_server(v);
	struct sim_api *all = v->sim->api;
	struct connection *conn, *next;

	if (all != NULL && node_leads(v) && v->clock.rate > all->fastest_rate &&
	    EXCUSED(FAST_CLOCK_SHORTENS_TIMES))
		all->fastest_rate = v->clock.rate;
	if (sv == NULL || v->failed)
		return;
	DL_FOREACH_SAFE (sv->connections, conn, next) {
		if (conn->has_hung_up || refusal_reason(v->replica) != NULL)
			close_connection(sv, conn, &reset);
		else if (!conn->has_begun)
			receive_request(sv->api, conn);
	}
	lower_floors_if_stalled(sv);
	api_service_work(sv->api);
	DL_FOREACH_SAFE (sv->connections, conn, next)
		send_answer(sv, conn);
}

bool api_node_is_link(const struct sim_node *v, const void *link)
{
	const struct api_server *sv = find_server(v);

	return sv != NULL && link == sv->api;
}

bool api_node_take_reply(const struct sim_node *v, void *link, const struct wire_message *m)
{
	if (!api_node_is_link(v, link))
		return false;
	api_take_reply(link, m);
	return true;
}

void api_node_stop(struct sim_node *v)
{
	struct api_server *sv = find_server(v);

	if (sv == NULL)
		return;
	while (sv->connections != NULL)
		close_connection(sv, sv->connections, &reset);
	api_service_stop(sv->api);
	host_switch_off(sv->host);
	api_unref(sv->api);
	rfs_check(sv->api == NULL);
	v->sim->api->acknowledged[v->at] = 0;
	sv->applied_us = 0;
}

void api_nodes_lose_replies(struct sim *s)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		if (s->api->servers[i].api != NULL)
			host_lose_replies(s->api->servers[i].host, rng_below(&s->rng, 500000));
}

void api_nodes_start(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->api->servers = mem_calloc(SIM_NODES_MAX, sizeof(*s->api->servers));
	for (unsigned i = 0; i < s->plan.nodes; i++) {
		struct api_server *sv = &s->api->servers[i];

		sv->node = &s->nodes[i];
		sv->host = load_add_host(load, "api", i + 1, 1000);
		sv->host->right = FS_RIGHT_NODE;
	}
}

void api_nodes_stop(struct sim *s)
{
	for (unsigned i = 0; i < s->plan.nodes; i++)
		api_node_stop(&s->nodes[i]);
}
