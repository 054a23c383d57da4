/* The model for etcd's API. It records each version of the keys and the lifetime of each lease, by reading the
 * reference store (sim.newest) after each log entry. Each change must be caused by a call that may still take effect,
 * or by the end of a lease. */
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/model/etcd.h"
#include "../../src/store/store.h"
#include "api_load.h"
#include "tree_copy.h"

#define ROUNDING_US 1000u /* tolerance for lease expiry, because nodes count whole milliseconds */

const struct api_version *api_model_find(const struct sim_api *all, uint64_t key, raft_index at)
{
	const struct api_version *v = all->keys[key].newest;

	while (v != NULL && v->kv.mod > at)
		v = v->older;
	return v != NULL && v->kv.version != 0 ? v : NULL;
}

const struct api_version *api_model_find_holder(const struct sim_api *all, raft_index at)
{
	const struct api_version *oldest = NULL;

	for (uint64_t key = API_PLAIN_KEYS; key < all->n_keys; key++) {
		const struct api_version *v = api_model_find(all, key, at);

		if (v != NULL && (oldest == NULL || v->kv.create < oldest->kv.create))
			oldest = v;
	}
	return oldest;
}

/* Whether a client has sent a call of this kind for `key` that may still take effect. */
static bool is_requested(const struct sim_api *all, enum rpc_kind kind, uint64_t key)
{
	for (size_t i = all->n_calls; i-- > 0;)
		if (all->calls[i]->kind == kind && all->calls[i]->key == key &&
		    !all->calls[i]->is_settled &&
		    (!all->calls[i]->is_closed || EXCUSED(ABANDONED_CALL_STAYS_OPEN)))
			return true;
	return false;
}

/* ---- leases ---- */

static uint64_t find_due_us(const struct sim_api *all, uint64_t lease)
{
	return all->keys[lease].renewed_us + API_TTL_S * 1000000000ull / all->fastest_rate -
	       ROUNDING_US;
}

bool api_model_may_end(const struct sim *s, uint64_t lease)
{
	return is_requested(s->api, RPC_REVOKE, lease) ||
	       sim_true_us(s) >= find_due_us(s->api, lease);
}

void api_model_check_ttl(struct sim *s, uint64_t lease)
{
	const struct api_key *k = &s->api->keys[lease];
	const uint64_t due_us = find_due_us(s->api, lease);

	if (k->expired_us != 0 && k->expired_us < due_us)
		sim_fail(s, "etcd's lease %llu has expired %llu ms too early", ull(lease),
		         ull(due_us - k->expired_us) / 1000);
}

static void note_grant(struct sim *s, uint64_t id)
{
	const uint64_t lease = id - API_LEASE_BASE;

	if (id < API_LEASE_BASE || lease >= s->api->n_keys)
		return;
	if (!is_requested(s->api, RPC_GRANT, lease) || s->api->keys[lease].ended_at != 0)
		sim_fail(s, "etcd's lease %llu is granted without a call", ull(lease));
	s->api->keys[lease].is_alive = true;
}

static void follow_lease(struct sim *s, uint64_t lease, const struct fs_op *cause)
{
	const struct fs_op op = {FS_OP_ETCD_LEASE, .lease.id = API_LEASE_BASE + lease};
	struct api_key *k = &s->api->keys[lease];

	if (tree_read(s, s->newest, &op).err == 0)
		return;
	k->is_alive = false;
	k->ended_at = store_applied(s->newest).index;
	if (cause->kind == FS_OP_ETCD_REVOKE && is_requested(s->api, RPC_REVOKE, lease))
		return;
	k->expired_us = sim_true_us(s);
	s->totals.api_expired++;
	api_model_check_ttl(s, lease);
}

static bool has_lost_lease(const struct sim_api *all, const struct api_kv *kv)
{
	return kv->lease != 0 && !all->keys[kv->lease - API_LEASE_BASE].is_alive;
}

/* ---- keys ---- */

static struct api_kv read_key(struct sim *s, uint64_t key)
{
	char name[API_NAME_BYTES];
	struct etcd_result range;
	struct buf steps = {0};
	struct fs_result res;
	struct etcd_key k;
	struct reader r;

	etcd_step_put(&steps, &(struct etcd_step){ETCD_RANGE, .range.key = api_key_name(key, name),
	                                          .range.dialect = ETCD_EXACT});
	res = tree_read(s, s->newest,
	                &(struct fs_op){FS_OP_ETCD_READ, FS_F_ANY_KEY,
	                                .etcd = {steps.data, (uint32_t)steps.len}});
	buf_free(&steps);
	r = reader_of(res.data, res.data_len);
	if (res.err != 0 || !etcd_result_next(&r, &range))
		sim_fail(s, "the reference store cannot read '%s': %d", name, res.err);
	if (!etcd_key_next(&r, &k))
		return (struct api_kv){key, .mod = store_applied(s->newest).index};
	return (struct api_kv){key,     k.create_revision,         k.mod_revision, k.version,
	                       k.lease, api_parse_writer(k.value), k.value.len};
}

/* Whether a Lock or Campaign call for `key` failed or was canceled. As in etcd, such a call removes its key from the
 * lock's queue. */
static bool has_given_up(const struct sim_api *all, uint64_t key)
{
	for (size_t i = all->n_calls; i-- > 0;) {
		const struct rpc *c = all->calls[i];

		if ((c->kind == RPC_LOCK || c->kind == RPC_CAMPAIGN) && c->key == key &&
		    (c->error.code != API_OK || (c->is_closed && !c->is_settled)) &&
		    EXCUSED(ABANDONED_CALL_STAYS_OPEN))
			return true;
	}
	return false;
}

static void explain_deletion(struct sim *s, struct api_version *old)
{
	const struct sim_api *all = s->api;
	const uint64_t key = old->kv.key;

	if (has_lost_lease(all, &old->kv) || is_requested(all, RPC_DELETE, key) ||
	    is_requested(all, RPC_UNLOCK, key) || is_requested(all, RPC_RESIGN, key))
		return;
	if (!has_given_up(all, key) || all->keys[key].won_with == old->kv.create)
		sim_fail(s, "etcd's key %llu is deleted without a call", ull(key));
	for (; old != NULL && old->kv.version != 0; old = old->older)
		old->is_withdrawn = true;
}

/* Find the call that wrote the new version `now`, check that the call was allowed to take effect, and record that it
 * did. Returns that call. */
static const struct rpc *claim_writer(struct sim *s, const struct api_kv *old,
                                      const struct api_kv *now)
{
	struct rpc *c = now->writer - 1 < s->api->n_calls ? s->api->calls[now->writer - 1] : NULL;

	if (c == NULL || c->key != now->key)
		sim_fail(s, "etcd's key %llu is written without a call", ull(now->key));
	if (c->made_at != 0 || c->is_settled)
		sim_fail(s, "call %llu of etcd's API is made %s", ull(c->number),
		         c->made_at != 0 ? "twice" : "after it was refused");
	if ((c->kind == RPC_SWAP && c->revision != old->mod) ||
	    (c->kind == RPC_PROCLAIM && c->revision != old->create))
		sim_fail(s, "call %llu of etcd's API is made although its condition is false",
		         ull(c->number));
	c->made_at = now->mod;
	return c;
}

static void explain_put(struct sim *s, const struct api_kv *old, const struct api_kv *now)
{
	const raft_index index = store_applied(s->newest).index;
	struct api_kv expected = {now->key, old->version != 0 ? old->create : index, index,
	                          old->version + 1, .lease = API_LEASE_BASE + now->key};

	if (now->writer != 0 || !(is_requested(s->api, RPC_LOCK, now->key) ||
	                          is_requested(s->api, RPC_CAMPAIGN, now->key))) {
		const struct rpc *c = claim_writer(s, old, now);

		expected.lease = c->lease != 0 ? API_LEASE_BASE + c->lease : 0;
		expected.writer = c->number;
		expected.bytes = c->value_bytes;
	}
	if (memcmp(now, &expected, sizeof(*now)) != 0)
		sim_fail(
		        s,
		        "entry %llu gives etcd's key %llu a wrong revision, version, lease or size",
		        ull(index), ull(now->key));
}

static void follow_key(struct sim *s, uint64_t key)
{
	struct api_key *k = &s->api->keys[key];
	const struct api_version *old = api_model_find(s->api, key, UINT64_MAX);
	const struct api_version now = {read_key(s, key), .older = k->newest};

	if (old != NULL ? memcmp(&old->kv, &now.kv, sizeof(now.kv)) != 0 : now.kv.version != 0) {
		if (now.kv.version == 0)
			explain_deletion(s, k->newest);
		else
			explain_put(s, old != NULL ? &old->kv : &(struct api_kv){0}, &now.kv);
		sim_trace(s, "etcd's key %llu has version %llu", ull(key), ull(now.kv.version));
		k->newest = mem_dup(&now, sizeof(now));
	}
	if (has_lost_lease(s->api, &now.kv))
		sim_fail(s, "etcd's key %llu outlives its lease", ull(key));
}

void api_model_follow(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	struct sim_api *all = s->api;

	if (cmd == NULL)
		return;
	if (cmd->op->kind == FS_OP_PAST_DESTROY && sim_strikes(s, &s->plan.host_fault))
		api_nodes_lose_replies(s);
	if (cmd->op->kind == FS_OP_SCRUB)
		all->scrubbed = store_applied(s->newest).index;
	if (cmd->op->kind == FS_OP_ETCD_GRANT && res->err == 0 && load_is_new_command(s, cmd, res))
		note_grant(s, cmd->op->lease.id);
	for (uint64_t lease = API_PLAIN_KEYS; lease < all->n_keys; lease++) {
		if (!all->keys[lease].is_alive)
			continue;
		follow_lease(s, lease, cmd->op);
		follow_key(s, lease);
	}
	for (uint64_t key = 0; key < API_PLAIN_KEYS; key++)
		follow_key(s, key);
}

void api_model_free(struct sim_api *all)
{
	for (struct api_key *k = all->keys; k < all->keys + all->n_keys; k++)
		while (k->newest != NULL) {
			struct api_version *v = k->newest;

			k->newest = v->older;
			free(v);
		}
}
