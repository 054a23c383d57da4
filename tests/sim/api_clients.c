/* The simulated clients of etcd's API. Each is a writer, a watcher or a candidate for a lock, and sends one call after
 * another to random nodes. */
#include "api_clients.h"

#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "api_load.h"
#include "client_errors.h"
#include "node.h"

#define SMALL_VALUE_BYTES 6u
#define LARGE_VALUE_BYTES 600u
#define ANSWER_US         2000000u
#define THINK_US_MAX      300000u

enum role { WRITER, WATCHER, CANDIDATE, ROLES };

#define N_CALLERS (2 * ROLES)

struct api_caller {
	struct sim_host *host;
	enum role role;
	struct sim_node *node;
	struct rpc *last;
	uint64_t lease; /* the number of the client's lease; 0: none */
	bool holds_lock;
	/* The client has completed a write, received an event or won the lock since the last fault. */
	bool has_recovered;
};

/* ---- choosing a call ---- */

static struct rpc choose_range(struct sim *s, uint64_t key)
{
	const uint64_t age = rng_below(&s->rng, 20);
	struct rpc c = {.kind = RPC_RANGE, .key = key};

	c.is_prefix = rng_permille(&s->rng, 500);
	c.is_serializable = rng_permille(&s->rng, 400);
	if (s->api->seen > age && rng_permille(&s->rng, 300))
		c.revision = s->api->seen - age;
	return c;
}

static struct rpc choose_for_writer(struct sim *s)
{
	static const enum rpc_kind kinds[] = {RPC_PUT,    RPC_PUT,   RPC_SWAP,  RPC_SWAP,
	                                      RPC_DELETE, RPC_RANGE, RPC_RANGE, RPC_RANGE,
	                                      RPC_RANGE,  RPC_LEADER};
	const uint64_t key = rng_below(&s->rng, API_PLAIN_KEYS);
	const struct api_version *known = api_model_find(s->api, key, s->api->seen);
	struct rpc c = {.kind = kinds[rng_below(&s->rng, sizeof(kinds) / sizeof(kinds[0]))],
	                .key = key};

	if (c.kind == RPC_RANGE)
		return choose_range(s, key);
	if (c.kind != RPC_PUT && c.kind != RPC_SWAP)
		return c;
	c.value_bytes = sim_chance(s, 50) ? LARGE_VALUE_BYTES : SMALL_VALUE_BYTES;
	c.lease = s->api->callers[rng_below(&s->rng, N_CALLERS)].lease;
	c.revision = known != NULL ? known->kv.mod : 0;
	return c;
}

/* Choose a watcher's next call. The first watcher watches all keys, and the second only one key. Each resumes at the
 * revision where its previous watch ended. */
static struct rpc choose_for_watcher(struct sim *s, const struct api_caller *who)
{
	const raft_index next = who->last != NULL ? who->last->next : 0;

	return (struct rpc){.kind = RPC_WATCH,
	                    .is_prefix = who == &s->api->callers[WATCHER],
	                    .revision = next,
	                    .next = next};
}

static struct rpc choose_for_candidate(struct sim *s, struct api_caller *who)
{
	static const enum rpc_kind waiting[] = {RPC_LOCK, RPC_LOCK, RPC_CAMPAIGN, RPC_KEEP_ALIVE},
	                           holding[] = {RPC_UNLOCK, RPC_RESIGN, RPC_PROCLAIM,
	                                        RPC_KEEP_ALIVE};
	struct sim_api *all = s->api;
	struct rpc c = {.kind = (who->holds_lock ? holding : waiting)[rng_below(&s->rng, 4)],
	                .lease = who->lease};

	/* Get a new lease if the client has none. Sometimes also abandon the current lease for a new one, so that it
	 * expires. */
	if (who->lease == 0 || sim_chance(s, who->holds_lock ? 10 : 80)) {
		rfs_check(all->n_keys < API_KEYS_MAX);
		c = (struct rpc){.kind = RPC_GRANT, .lease = all->n_keys++};
		all->keys[c.lease].renewed_us = sim_true_us(s);
	} else if (sim_chance(s, 40)) {
		c.kind = RPC_REVOKE;
	}
	c.key = c.lease;
	c.revision = all->keys[c.key].won_with;
	c.value_bytes = c.kind == RPC_PROCLAIM ? SMALL_VALUE_BYTES : 0;
	return c;
}

/* Choose the node for the client's next call. A client mostly stays with a node that answered its last call, and seldom
 * tries a node that is down or has no leader. */
static void choose_node(struct sim *s, struct api_caller *who)
{
	if (who->last != NULL && who->last->is_settled && rng_permille(&s->rng, 600))
		return;
	do
		who->node = &s->nodes[rng_below(&s->rng, s->plan.nodes)];
	while ((!who->node->up || raft_get_status(who->node->raft).leader == 0) &&
	       rng_permille(&s->rng, 900));
}

/* ---- the life cycle of a call ---- */

static void begin_call(void *caller);

static void hang_up(void *rpc)
{
	struct rpc *c = rpc;
	struct rng *r = &c->sim->rng;

	if (c->is_closed)
		return;
	sim_trace(c->sim, "%s: closes call %llu %s", c->host->name, ull(c->number), c->error.text);
	rpc_close(c);
	host_after(c->host, rng_permille(r, 300) ? 1 : rng_below(r, THINK_US_MAX), begin_call,
	           c->host->ctx);
}

/* The client's timeout for a call has expired, so close the call. The run fails if the call was unanswered for
 * ANSWER_US without an outage. Watches, Lock and Campaign are exempt, because they wait for other clients. */
static void give_up(void *rpc)
{
	struct rpc *c = rpc;
	struct sim *s = c->sim;

	if (!c->is_closed && sim_true_us(s) - c->sent_us >= ANSWER_US && c->kind != RPC_WATCH &&
	    c->kind != RPC_LOCK && c->kind != RPC_CAMPAIGN && !rpc_has_met_outage(c))
		sim_fail(s, "call %llu (%s) gets no answer", ull(c->number), rpc_path(c));
	hang_up(c);
}

static uint64_t draw_patience_us(struct sim *s)
{
	if (sim_chance(s, 150))
		return rng_below(&s->rng, 4 * s->plan.delay_max_us + s->plan.disk_max_us);
	return rng_below(&s->rng, sim_chance(s, 50) ? 10000000 : s->calm ? 3000000 : 1000000);
}

static void begin_call(void *caller)
{
	struct api_caller *who = caller;
	struct sim *s = who->host->sim;
	struct sim_api *all = s->api;
	struct rpc *c = mem_alloc(sizeof(*c));

	*c = who->role == WRITER    ? choose_for_writer(s)
	     : who->role == WATCHER ? choose_for_watcher(s, who)
	                            : choose_for_candidate(s, who);
	choose_node(s, who);
	all->calls = mem_grow(all->calls, &all->cap_calls, all->n_calls + 1, sizeof(struct rpc *));
	all->calls[all->n_calls++] = who->last = c;
	c->sim = s;
	c->host = who->host;
	c->number = all->n_calls;
	c->node = who->node;
	c->needs_leader = rng_permille(&s->rng, 500);
	c->sent_us = sim_true_us(s);
	c->floor = all->seen;
	sim_trace(s, "%s: sends call %llu (%s, key %llu, revision %llu) to node %u", c->host->name,
	          ull(c->number), rpc_path(c), ull(c->key), ull(c->revision), c->node->at + 1);
	rpc_send(c);
	host_after(c->host, draw_patience_us(s), give_up, c);
}

static void take_answer(struct rpc *c, const struct rpc_answer *a)
{
	struct api_caller *who = c->host->ctx;
	const bool has_won = c->kind == RPC_LOCK || c->kind == RPC_CAMPAIGN;

	sim_trace(c->sim, "%s: call %llu returns %zu keys at revision %llu", c->host->name,
	          ull(c->number), a->n_kvs, ull(a->revision));
	rpc_check_answer(c, a);
	if (c->kind == RPC_GRANT || c->kind == RPC_KEEP_ALIVE || c->kind == RPC_REVOKE)
		who->lease = a->number != 0 ? c->lease : 0;
	if (c->kind != RPC_KEEP_ALIVE && c->kind != RPC_PROCLAIM)
		who->holds_lock = has_won;
	if (has_won || c->made_at != 0 || (c->kind == RPC_WATCH && a->n_kvs > 0)) {
		load_note_success(c->host->load);
		who->has_recovered = c->sim->calm;
	}
	if (c->kind != RPC_WATCH || a->is_compacted)
		hang_up(c);
}

void api_client_receive(void *rpc)
{
	struct rpc *c = rpc;
	struct rpc_answer a;
	size_t bytes;

	while (!c->is_closed && (bytes = rpc_decode(c, &a)) != 0) {
		if (a.revision > store_applied(c->sim->newest).index)
			sim_fail(c->sim, "call %llu (%s) returns a future revision", ull(c->number),
			         rpc_path(c));
		take_answer(c, &a);
		free(a.kvs);
		buf_consume(&c->received, bytes);
	}
	if (c->is_closed || !c->has_ended)
		return;
	rpc_check_error(c);
	hang_up(c);
}

/* ---- starting and stopping the workload (loads.h) ---- */

static void start_clients(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->api = mem_zalloc(sizeof(*s->api));
	s->api->n_keys = API_PLAIN_KEYS;
	s->api->fastest_rate = 1000;
	s->api->callers = mem_calloc(N_CALLERS, sizeof(*s->api->callers));
	api_nodes_start(load);
	for (unsigned i = 0; i < N_CALLERS; i++) {
		struct api_caller *who = &s->api->callers[i];

		who->role = i % ROLES;
		who->host = load_add_host(load, "caller", i, 1000);
		who->host->ctx = who;
		host_after(who->host, 1000, begin_call, who);
	}
}

static const char *find_work(const struct sim *s)
{
	static const char *const lacks[ROLES] = {"a writer cannot put", "a watcher gets no event",
	                                         "a candidate does not get the lock"};
	const struct api_caller *callers = s->api->callers;

	for (unsigned i = 0; i < N_CALLERS; i++)
		if (!callers[i].has_recovered)
			return lacks[callers[i].role];
	return NULL;
}

static void free_clients(struct sim *s)
{
	struct sim_api *all = s->api;

	for (size_t i = 0; i < all->n_calls; i++) {
		buf_free(&all->calls[i]->received);
		free(all->calls[i]);
	}
	api_model_free(all);
	free(all->calls);
	free(all->callers);
	free(all->servers);
	free(all);
	s->api = NULL;
}

const struct load_kind api_clients_load = {
        .setting = PLAN_FIELD(api),
        .dir = API_DIR,
        .start = start_clients,
        .check = api_model_follow,
        .find_work = find_work,
        .stop = api_nodes_stop,
        .free = free_clients,
};
