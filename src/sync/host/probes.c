#include "probes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/clock.h"
#include "../../base/minmax.h"
#include "../../net/net.h"
#include "../../wire/dial_back.h"

#define PROBE_MAGIC 0x70726f62u
/* Each handshake costs a node CPU time. So if N nodes must respond, only N nodes are probed at first. The remaining
 * nodes are probed after this delay. */
#define SPARE_DELAY_MS 100u
#define RETRY_MS       500u
#define TURN_MS        20u

enum probe_state {
	PROBE_UNREACHED,
	PROBE_OUTGOING, /* the node responded, but has not connected back to this host yet */
	PROBE_BOTH_WAYS,
};

struct probe {
	uint32_t magic;
	struct probes *all;
	const struct probe_target *target;
	enum probe_state state;
	struct net_conn *net; /* NULL between two attempts */
	uint64_t dialled_ms, due_ms;
};

struct probes {
	const struct probe_plan *plan;
	struct net_identity identity;
	struct net_limits limits;
	struct probe each[WIRE_MEMBERS_MAX];
	struct probe_result *result;
	struct rfs_err outgoing_error, incoming_error; /* the latest error in each direction */
};

/* ---- probing one node ---- */

static struct probe *probe_of(const struct net_conn *net)
{
	struct probe *p = net_conn_ctx(net);

	RFS_MAGIC_CHECK(p, PROBE_MAGIC);
	return p;
}

static void record_success(struct probe *p, enum probe_state state)
{
	struct probe_result *result = p->all->result;

	p->state = state;
	result->slowest_ms = max_u64(result->slowest_ms, clock_mono_ms() - p->dialled_ms);
}

static void probe_on_ready(struct net_conn *net)
{
	struct probe *p = probe_of(net);
	const struct wire_admin ask = {
	        .id = 1, .kind = WIRE_ADMIN_DIAL_BACK, .member = p->all->plan->own_node};

	record_success(p, PROBE_OUTGOING);
	if (p->all->plan->needed.incoming == 0)
		return;
	wire_put(net_conn_out(net), FRAME_ADMIN, &ask);
	net_conn_flush(net);
}

static void take_reply(struct probe *p, const struct wire_admin_reply *reply)
{
	const bool is_stopped = reply->code == DIAL_BACK_STOPPED;

	p->all->result->is_stopped |= is_stopped;
	if (reply->code == DIAL_BACK_REACHED || (is_stopped && p->all->plan->may_be_stopped))
		record_success(p, PROBE_BOTH_WAYS);
	else
		(void)rfs_err_set(&p->all->incoming_error, reply->code, "%s", reply->text);
}

static void probe_on_frame(struct net_conn *net, const struct frame *f)
{
	struct wire_admin_reply *reply;

	if (f->type != FRAME_ADMIN_REPLY)
		return;
	reply = wire_get(f, &(struct rfs_err){0});
	if (reply != NULL)
		take_reply(probe_of(net), reply);
	free(reply);
	net_conn_close(net);
}

static void probe_on_close(struct net_conn *net, const struct rfs_err *err)
{
	struct probe *p = probe_of(net);

	p->net = NULL;
	p->due_ms = clock_mono_ms() + RETRY_MS;
	if (p->state != PROBE_UNREACHED || err->code == 0)
		return;
	/* The node refused the connection because it is busy. That still proves that the node is reachable. */
	if (err->code == RFS_EBUSYLIMIT)
		p->state = PROBE_OUTGOING;
	else
		p->all->outgoing_error = *err;
}

/* ---- all targets ---- */

/* Choose which nodes to probe first. Pick them at random among the nodes that were last seen up, so that many hosts do
 * not all probe the same node. */
static void schedule_probes(struct probes *all)
{
	const size_t n = all->plan->n_targets, first = (uint16_t)clock_random_u64();
	unsigned n_early = 0;

	for (size_t i = 0; i < n; i++) {
		struct probe *p = &all->each[i];

		RFS_MAGIC_SET(p, PROBE_MAGIC);
		p->all = all;
		p->target = &all->plan->targets[(first + i) % n];
		if (!p->target->was_up || n_early++ >= all->plan->needed.outgoing)
			p->due_ms = clock_mono_ms() + SPARE_DELAY_MS;
	}
}

static void dial_due_targets(struct probes *all, uv_loop_t *loop)
{
	static const struct net_handler handler = {probe_on_ready, probe_on_frame, probe_on_close};

	for (struct probe *p = all->each; p < all->each + all->plan->n_targets; p++) {
		if (p->net != NULL || p->due_ms > clock_mono_ms() || p->state == PROBE_BOTH_WAYS)
			continue;
		p->dialled_ms = clock_mono_ms();
		p->net = net_dial(loop, &all->identity, &all->limits, p->target->host,
		                  p->target->port, p->target->id, &handler, p);
	}
}

/* Count the nodes that this host reached (outgoing), and the nodes that connected back to this host (incoming). */
static struct probe_counts count_reached(const struct probes *all)
{
	struct probe_counts counts = {0};

	for (const struct probe *p = all->each; p < all->each + all->plan->n_targets; p++) {
		counts.outgoing += p->state != PROBE_UNREACHED;
		counts.incoming += p->state == PROBE_BOTH_WAYS;
	}
	return counts;
}

static bool has_enough(const struct probes *all)
{
	const struct probe_counts reached = count_reached(all), needed = all->plan->needed;

	return reached.outgoing >= needed.outgoing && reached.incoming >= needed.incoming;
}

static void close_probes(struct probes *all, struct connection *c)
{
	for (size_t i = 0; i < all->plan->n_targets; i++)
		if (all->each[i].net != NULL)
			net_conn_close(all->each[i].net);
	for (size_t i = 0; i < all->plan->n_targets; i++)
		while (all->each[i].net != NULL)
			cluster_turn(&c->cluster, 0);
}

int probes_run(struct connection *c, const struct probe_plan *plan, struct probe_result *result,
               struct rfs_err *err)
{
	const struct client_opts *opts = client_get_opts(c->cluster.client);
	const uint64_t end_ms = clock_mono_ms() + plan->limit_ms;
	struct probes all = {
	        .plan = plan,
	        .result = result,
	        .identity = {.accepts_witness = true, .tls = opts->tls, .owner = opts->owner},
	        .limits = NET_LIMITS_DEFAULT,
	        .outgoing_error.msg = "no response",
	        .incoming_error.msg = "no response",
	};

	memcpy(all.identity.hello.cluster, opts->cluster, sizeof(all.identity.hello.cluster));
	*result = (struct probe_result){0};
	schedule_probes(&all);
	while (!has_enough(&all) && clock_mono_ms() < end_ms) {
		dial_due_targets(&all, c->loop);
		cluster_turn(&c->cluster, TURN_MS);
	}
	result->reached = count_reached(&all);
	close_probes(&all, c);
	if (result->reached.outgoing < plan->needed.outgoing)
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "this host can no longer reach the cluster: %s",
		                   all.outgoing_error.msg);
	if (result->reached.incoming < plan->needed.incoming)
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "the other nodes can no longer reach node %" PRIu64
		                   " on this host: %s",
		                   plan->own_node, all.incoming_error.msg);
	return 0;
}
