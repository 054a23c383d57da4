/* The methods of etcd's service Election, except Campaign, which is in lock.c. */
#include <errno.h>
#include <xxhash.h>
#include "methods.h"
#include "recipe.h"
#include "waiters.h"

#define RETRY_MS 100u

/* ---- Proclaim and Resign ---- */

/* Begin a transaction whose one step runs only if the client is still the election's leader. That is so if the key in
 * the request still has the create_revision that Campaign returned. Returns that key. */
static struct etcd_range add_leader_condition(struct call *c, struct body_message request)
{
	static const char *const names[] = {"leader", NULL};
	struct body_message leader;
	struct etcd_range key;

	if (body_oneof(request, names, &leader) == 0)
		api_error_set(&c->error, API_UNKNOWN, "\"leader\" field must be provided");
	key = recipe_one_key(body_bytes(leader, 2, "key"));
	recipe_choose_lease(c, body_number(leader, 4, "lease"));
	recipe_add_step(c, (struct etcd_step){ETCD_TXN, .n_compare = 1, .n_success = 1});
	recipe_add_step(c, (struct etcd_step){ETCD_COMPARE, key, .target = ETCD_CREATE,
	                                      .number = body_number(leader, 3, "rev")});
	return key;
}

static void answer_proclaim(struct call *c)
{
	struct reader r = reader_of(c->result.data, c->result.data_len);
	struct etcd_result txn;

	if (!recipe_check_result(c))
		return;
	if (!etcd_result_next(&r, &txn))
		api_error_translate(&c->error, RFS_EUNKNOWN);
	else if (!txn.succeeded)
		api_error_set(&c->error, API_UNKNOWN, "election: not leader");
	else
		recipe_answer(c);
}

static void send_proclaim(struct call *c)
{
	if (recipe_check_result(c))
		recipe_send_change(c, answer_proclaim);
}

void method_proclaim(struct call *c)
{
	const struct body_message m = body_next(&c->body);
	const struct etcd_range key = add_leader_condition(c, m);

	recipe_add_step(c, (struct etcd_step){ETCD_PUT, key, body_bytes(m, 2, "value"),
	                                      .lease = c->lease_id});
	recipe_grant_lease(c, send_proclaim);
}

void method_resign(struct call *c)
{
	const struct etcd_range key = add_leader_condition(c, body_next(&c->body));

	recipe_add_step(c, (struct etcd_step){.kind = ETCD_DELETE, .range = key});
	recipe_send_change(c, recipe_answer);
}

/* ---- Leader ---- */

/* Get the key of the election's leader from the result of recipe_find_first(). If the result omits the key's value, it
 * is fetched from the replica into `value`. Returns false if there is no leader, or if c->error is set. */
static bool parse_leader(struct call *c, struct etcd_key *key, struct buf *value)
{
	const struct answer_values *values = &c->answer.values;
	struct reader r = reader_of(c->result.data, c->result.data_len);
	struct etcd_result result;

	if (!recipe_check_result(c) || !etcd_result_next(&r, &result) || !etcd_key_next(&r, key))
		return false;
	if (key->deferred_ino == 0)
		return true;
	if (key->deferred_bytes > ETCD_VALUE_BYTES_MAX)
		api_error_translate(&c->error, -EMSGSIZE);
	else if (!values->get(values->ctx, key->deferred_ino, 0, key->deferred_bytes, value))
		api_error_translate(&c->error, RFS_EUNKNOWN);
	key->value = fs_str_of_buf(value);
	return c->error.code == API_OK;
}

/* Whether the client's memory budget allows an answer with a copy of the key's value. */
static bool has_room_for(struct call *c, const struct etcd_key *key)
{
	return key->value.len <= BUDGET_FREE_BYTES || budget_make_room(&c->client->answers);
}

static void answer_leader(struct call *c);

static void find_leader(struct call *c)
{
	call_read(c, answer_leader);
}

static void answer_leader(struct call *c)
{
	struct reader steps = reader_of(c->steps.data, c->steps.len);
	SCOPED(buf_free) struct buf value = {0};
	struct etcd_step step;
	struct etcd_key key;

	if (!parse_leader(c, &key, &value) || !etcd_step_next(&steps, &step)) {
		api_error_set(&c->error, API_UNKNOWN, "election: no leader");
	} else if (!has_room_for(c, &key)) {
		call_wait(c, RETRY_MS, find_leader);
	} else {
		emit_key(call_begin_answer(c, c->result.index), 2, "kv", &key,
		         emit_has_slash(&step.range, &key));
	}
}

void method_leader(struct call *c)
{
	const struct fs_str name = body_bytes(body_next(&c->body), 1, "name");
	SCOPED(buf_free) struct buf bounds = {0};

	recipe_add_step(c, recipe_find_first(recipe_range_of(name, &bounds)));
	find_leader(c);
}

/* ---- Observe ----
 *
 * The call reads the key of the election's leader, and then follows the watch events until that key is deleted. The
 * members revision, mod_revision and path_hash of struct waiter describe that key. `revision` is 0 while the election
 * has no leader. */

static uint64_t hash_path(const struct etcd_key *key)
{
	return XXH3_64bits(key->path.p, key->path.len);
}

static void send_leader(struct call *c, const struct etcd_key *key, raft_index revision)
{
	struct waiter *w = c->wait;
	struct emitter *e = &c->answer.text;

	w->index = revision + 1;
	if (w->revision != 0 && w->mod_revision == key->mod_revision &&
	    w->path_hash == hash_path(key))
		return;
	w->revision = key->create_revision;
	w->mod_revision = key->mod_revision;
	w->path_hash = hash_path(key);
	emit_begin_streamed(e);
	api_emit_header(c->api, e, revision);
	emit_key(e, 2, "kv", key, emit_has_slash(&w->all, key));
	emit_end_streamed(e);
	exchange_send(c->exchange, &e->bytes);
}

/* Find the next watch event for the key of the election's leader. If the election has no leader, find the first new
 * key, which becomes the leader. */
static bool find_leader_event(const struct waiter *w, struct history_event *e)
{
	uint64_t next = WAITER_FIRST_EVENT;

	while (waiter_next_event(w, &next, e))
		if (e->kind == HISTORY_GAP ||
		    (w->revision == 0 ? e->kind == HISTORY_PUT
		                      : hash_path(&e->key) == w->path_hash))
			return true;
	return false;
}

static void read_leader(struct call *c);

static void follow_leader(struct call *c)
{
	struct waiter *w = c->wait;
	struct history_event e;

	w->n_ranges = 1;
	if (!exchange_can_send(c->exchange)) {
		call_sleep(c, follow_leader);
		/* The client has not read the earlier messages yet. Until it has, changes of keys must not wake this
		 * call. */
		w->n_ranges = 0;
	} else if (!find_leader_event(w, &e)) {
		w->index = api_applied(c->api) + 1;
		waiter_sleep(w, follow_leader);
	} else if (e.kind != HISTORY_PUT || e.lacks_value) {
		read_leader(c);
	} else if (!has_room_for(c, &e.key)) {
		call_wait(c, RETRY_MS, follow_leader);
	} else {
		send_leader(c, &e.key, e.key.mod_revision);
		call_sleep(c, follow_leader);
		call_wake(c);
	}
}

static void check_leader(struct call *c)
{
	struct waiter *w = c->wait;
	SCOPED(buf_free) struct buf value = {0};
	struct etcd_key key;
	bool has_leader;

	if (recipe_is_transient(c->result.err) && !exchange_head(c->exchange)->needs_leader) {
		call_wait(c, RETRY_MS, read_leader);
		return;
	}
	has_leader = parse_leader(c, &key, &value);
	if (has_leader && !has_room_for(c, &key)) {
		call_wait(c, RETRY_MS, read_leader);
	} else if (c->error.code == API_OK && call_begin_stream(c)) {
		w->index = c->result.index + 1;
		if (has_leader)
			send_leader(c, &key, c->result.index);
		else
			w->revision = 0;
		call_sleep(c, follow_leader);
		call_wake(c);
	}
}

static void read_leader(struct call *c)
{
	buf_clear(&c->steps);
	recipe_add_step(c, recipe_find_first(c->wait->all));
	call_read(c, check_leader);
}

void method_observe(struct call *c)
{
	struct waiter *w = waiter_new(c, body_bytes(body_next(&c->body), 1, "name"));

	if (w == NULL)
		return;
	store_history_enlarge(api_store(c->api));
	w->ranges[0] = w->all;
	read_leader(c);
}
