/* Compares the answers of etcd's API with the model (api_model.c). Each answer includes its revision. So the calls are
 * linearizable if each answer is correct for its revision, and no client had seen a later revision when the call
 * began. */
#include <string.h>
#include <sys/param.h>
#include "api_load.h"
#include "client_errors.h"
#include "node.h"

#define REQUIRE(c, condition, complaint)                                                           \
	((condition) ? (void)0                                                                     \
	             : sim_fail((c)->sim, "call %llu (%s) at node %u " complaint,                  \
	                        ull((c)->number), rpc_path(c), (c)->node->at + 1))

static bool covers(const struct rpc *c, uint64_t key)
{
	return c->is_prefix || key == c->key;
}

static bool has_version(const struct rpc_answer *a, const struct api_version *v)
{
	for (size_t i = 0; i < a->n_kvs; i++)
		if (memcmp(&a->kvs[i], &v->kv, sizeof(v->kv)) == 0)
			return true;
	return false;
}

/* ---- keys ---- */

static void check_keys(const struct rpc *c, const struct rpc_answer *a, raft_index at)
{
	size_t n = 0;

	for (uint64_t key = 0; key < c->sim->api->n_keys; key++) {
		const struct api_version *v =
		        covers(c, key) ? api_model_find(c->sim->api, key, at) : NULL;

		REQUIRE(c, v == NULL || has_version(a, v), "lacks the right version of a key");
		n += v != NULL;
	}
	REQUIRE(c, a->n_kvs == n && (c->kind == RPC_PUT || a->number == n),
	        "returns a wrong number of keys");
	for (size_t i = 1; i < n; i++)
		REQUIRE(c, a->kvs[i - 1].key < a->kvs[i].key, "returns unsorted keys");
}

static void check_put(const struct rpc *c, const struct rpc_answer *a)
{
	const struct api_version *old = api_model_find(c->sim->api, c->key, a->revision - 1);

	REQUIRE(c, c->made_at == (a->has_succeeded ? a->revision : 0), "misreports its change");
	REQUIRE(c, a->has_succeeded || c->revision != (old != NULL ? old->kv.mod : 0),
	        "fails although its condition is true");
	if (c->kind == RPC_PUT)
		check_keys(c, a, a->revision - 1);
}

static void check_deletion(const struct rpc *c, const struct rpc_answer *a)
{
	const struct api_version *v = api_model_find(c->sim->api, c->key, a->revision);

	REQUIRE(c, v == NULL || (c->kind == RPC_RESIGN && v->kv.create != c->revision),
	        "has not deleted its key");
	if (c->kind == RPC_DELETE)
		check_keys(c, a, a->revision - 1);
}

/* ---- watches ---- */

/* Check a message of a watch. It must contain exactly the events from the revision c->next up to the message's own
 * revision. */
static void check_events(struct rpc *c, const struct rpc_answer *a)
{
	const struct sim_api *all = c->sim->api;
	size_t n = 0;

	for (uint64_t key = 0; key < all->n_keys; key++)
		for (const struct api_version *v = all->keys[key].newest;
		     covers(c, key) && v != NULL && v->kv.mod >= c->next; v = v->older) {
			REQUIRE(c, v->kv.mod > a->revision || has_version(a, v), "skips an event");
			n += v->kv.mod <= a->revision;
		}
	REQUIRE(c, a->n_kvs == n, "repeats or invents an event");
	REQUIRE(c, a->revision + 1 >= c->next, "goes back to an earlier revision");
	for (size_t i = 1; i < n; i++)
		REQUIRE(c, a->kvs[i - 1].mod <= a->kvs[i].mod, "has events out of order");
	c->sim->totals.api_events += n;
	c->next = a->revision + 1;
}

static void check_watch(struct rpc *c, const struct rpc_answer *a)
{
	REQUIRE(c, !a->is_compacted || EXCUSED(BACKLOG_IS_NOT_MODELLED), "has lost events");
	if (a->is_compacted)
		c->next = 0;
	else if (!a->is_created)
		check_events(c, a);
	else if (c->revision == 0)
		c->next = a->revision + 1;
}

/* ---- leases and locks ---- */

static void check_lease(const struct rpc *c, const struct rpc_answer *a)
{
	struct api_key *k = &c->sim->api->keys[c->lease];

	/* A TTL of 0: the lease has ended, or the leader has proposed ending it. */
	if (a->number == 0) {
		REQUIRE(c, c->kind == RPC_KEEP_ALIVE, "grants no time");
		REQUIRE(c, !k->is_alive || api_model_may_end(c->sim, c->lease),
		        "denies a lease that has time left");
		return;
	}
	REQUIRE(c, a->number == API_TTL_S, "returns a wrong TTL");
	REQUIRE(c, k->is_alive || k->ended_at > c->floor, "confirms a lease that does not exist");
	k->renewed_us = MAX(k->renewed_us, c->sent_us);
	api_model_check_ttl(c->sim, c->lease);
}

/* Check that a successful Lock or Campaign really has the oldest key in the queue. The answer to Campaign has the
 * revision at which the client joined the queue, so the client may have won at a later revision. */
static void check_winner(const struct rpc *c, const struct rpc_answer *a)
{
	struct sim *s = c->sim;
	const raft_index last = c->kind == RPC_LOCK ? a->revision : store_applied(s->newest).index;
	const struct api_version *own = api_model_find(s->api, c->key, a->revision), *holder;
	raft_index at = a->revision;

	REQUIRE(c, own != NULL && (c->kind == RPC_LOCK || own->kv.create == a->number),
	        "wins without its key");
	while ((holder = api_model_find_holder(s->api, at)) == NULL ||
	       holder->kv.create != own->kv.create)
		REQUIRE(c, ++at <= last && EXCUSED(CAMPAIGN_HIDES_ITS_MOMENT),
		        "wins while another client holds the lock");
	REQUIRE(c, !own->is_withdrawn, "wins with a key that a canceled call has removed");
	s->api->keys[c->key].won_with = own->kv.create;
	s->totals.api_locks++;
}

static void check_leader(const struct rpc *c, const struct rpc_answer *a)
{
	const struct api_version *holder = api_model_find_holder(c->sim->api, a->revision);

	REQUIRE(c, holder != NULL && has_version(a, holder), "names a wrong leader");
}

/* ---- all calls ---- */

/* Whether the revision of the answer must be up to date. Of a watch's messages, that applies only to the first, and
 * only if the client demands a leader; otherwise the watch may begin at the node's own state. A lease renewal is
 * exempt, because it does not wait for a half-applied log entry. */
static bool must_be_current(const struct rpc *c, const struct rpc_answer *a)
{
	return c->kind == RPC_WATCH ? a->is_created && c->needs_leader : c->kind != RPC_KEEP_ALIVE;
}

void rpc_check_answer(struct rpc *c, const struct rpc_answer *a)
{
	struct sim_api *all = c->sim->api;

	REQUIRE(c,
	        a->revision >= c->floor ||
	                (!must_be_current(c, a) && EXCUSED(ETCD_ALLOWS_OLD_REVISION)),
	        "returns a stale revision");
	switch (c->kind) {
	case RPC_PUT:
	case RPC_SWAP:
	case RPC_PROCLAIM: check_put(c, a); break;
	case RPC_DELETE:
	case RPC_UNLOCK:
	case RPC_RESIGN: check_deletion(c, a); break;
	case RPC_RANGE: check_keys(c, a, c->revision != 0 ? c->revision : a->revision); break;
	case RPC_WATCH: check_watch(c, a); break;
	case RPC_GRANT:
	case RPC_KEEP_ALIVE: check_lease(c, a); break;
	case RPC_REVOKE:
		REQUIRE(c, all->keys[c->lease].ended_at == a->revision, "has not ended its lease");
		break;
	case RPC_LOCK:
	case RPC_CAMPAIGN: check_winner(c, a); break;
	case RPC_LEADER: check_leader(c, a); break;
	case RPC_KINDS: break;
	}
	all->seen = MAX(all->seen, a->revision);
	c->sim->totals.api_calls += !c->is_settled;
	c->is_settled = true;
}

static bool says(const struct rpc *c, const char *text)
{
	return strstr(c->error.text, text) != NULL;
}

/* Whether the call's key was missing at some revision during the call. For the method Leader: whether the election had
 * no candidate at some revision. */
static bool has_lacked_key(const struct rpc *c)
{
	const struct sim *s = c->sim;

	for (raft_index at = c->floor; at <= store_applied(s->newest).index; at++) {
		const struct api_version *v = c->kind == RPC_LEADER
		                                      ? api_model_find_holder(s->api, at)
		                                      : api_model_find(s->api, c->key, at);

		if (v == NULL || (c->kind == RPC_PROCLAIM && v->kv.create != c->revision))
			return true;
	}
	return false;
}

static bool is_refusal_justified(const struct rpc *c)
{
	if (says(c, "lease not found"))
		return c->lease != 0 && !c->sim->api->keys[c->lease].is_alive;
	if (says(c, "election: no") || says(c, "session is expired"))
		return has_lacked_key(c);
	if (says(c, "has been compacted"))
		return c->kind == RPC_RANGE && c->revision != 0 && EXCUSED(BACKLOG_IS_NOT_MODELLED);
	if (says(c, "space exceeded"))
		return client_errors_allow_no_space(c->sim);
	return says(c, "no leader") && rpc_has_met_outage(c);
}

/* Whether `raftctl destroy` may have erased the stored reply. Only puts and deletes ask for previous values. */
static bool may_be_scrubbed(const struct rpc *c)
{
	const struct sim_api *all = c->sim->api;
	const bool returns_value = c->kind == RPC_PUT || c->kind == RPC_DELETE;

	return returns_value && all->scrubbed > c->floor;
}

static bool may_lack_result(const struct rpc *c)
{
	if (says(c, "connection reset")) /* only by a node that is down, or refuses all clients */
		return true;
	if (says(c, "timed out"))
		return rpc_has_met_outage(c);
	return says(c, "answer was lost") && may_be_scrubbed(c) &&
	       (c->kind != RPC_PUT || c->made_at != 0) && EXCUSED(DESTROY_ERASES_OTHER_ANSWERS);
}

void rpc_check_error(struct rpc *c)
{
	if (may_lack_result(c))
		return;
	if (!is_refusal_justified(c))
		sim_fail(c->sim, "call %llu (%s) fails without a reason: %s", ull(c->number),
		         rpc_path(c), c->error.text);
	REQUIRE(c, c->made_at == 0, "is refused, but was made");
	c->sim->totals.api_not_made += c->value_bytes != 0;
	c->is_settled = true;
}
