/* etcd's methods Lock and Campaign. Each puts a key below the lock's name, and waits until all older keys there are
 * gone (recipe.h). These keys form the lock's queue. A waiter watches only its own key and the one before it, so a
 * release wakes one waiter. waiter.revision is 0 until the waiter has found another key before its own.
 *
 * Requests with the same lease share one key, and their operations can reach the log in any order. So a canceled
 * request removes the key only if no other request can have acquired the lock with it. That holds in two cases:
 * 1. The request created the key behind an older key, and the key has not been written since.
 * 2. The request was the last to write the key, and an older key still exists.
 *
 * Case 1 is safe because of another rule. If a key was created behind an older one, any other request must write the
 * key again before it reports that it has the lock. */
#include <inttypes.h>
#include <sys/param.h>
#include "../../client/client.h"
#include "call_priv.h"
#include "methods.h"
#include "recipe.h"
#include "waiters.h"

#define RETRY_MS          100u
#define QUEUE_PLACE_STEPS 2u

/* ---- a waiter's place in the lock's queue ---- */

struct queue_place {
	bool has_key, is_first;
	struct etcd_key key, other;
	uint64_t n_keys; /* the number of keys in the lock's queue */
};

static struct etcd_range own_key_of(const struct waiter *w)
{
	return recipe_one_key(fs_str_of_buf(&w->key));
}

/* Append a transaction that reads the waiter's own key and the key just before it in the queue. If w->revision is still
 * 0, it reads the first key of the queue instead of the preceding one. */
static void add_place_steps(const struct waiter *w, struct buf *steps)
{
	struct etcd_step other = recipe_find_first(w->all);

	other.keys_only = true;
	if (w->revision != 0) {
		other.descending = true;
		other.create_max = (int64_t)w->revision - 1;
	}
	etcd_step_put(steps, &(struct etcd_step){ETCD_TXN, .n_success = QUEUE_PLACE_STEPS});
	etcd_step_put(steps, &(struct etcd_step){ETCD_RANGE, own_key_of(w), .keys_only = true});
	etcd_step_put(steps, &other);
}

/* Get the waiter's place in the lock's queue from `result`. The last two steps of the transaction must have read the
 * waiter's own key, and then other keys of the queue. `p` points into the result. Returns false if the result has no
 * data. */
static bool parse_place(const struct fs_result *result, struct queue_place *p)
{
	struct reader r = reader_of(result->data, result->data_len);
	struct etcd_result step;
	bool has_other = false;
	unsigned n = 0;

	*p = (struct queue_place){0};
	for (; result->err == 0 && etcd_result_next(&r, &step); n++) {
		p->n_keys = step.count;
		p->has_key = has_other;
		p->key = p->other;
		has_other = step.n_keys > 0 && etcd_key_next(&r, &p->other);
	}
	p->is_first = !has_other || p->other.create_revision == p->key.create_revision;
	return n >= QUEUE_PLACE_STEPS;
}

/* ---- leaving the queue ---- */

/* Send `steps` to the leader for a waiter whose call has already ended. Frees `steps`. */
static void send_without_call(struct waiter *w, struct buf *steps, client_cb cb)
{
	const struct fs_op op = {FS_OP_ETCD_CHANGE, .flags = FS_F_ANY_KEY,
	                         .etcd = {steps->data, (uint32_t)steps->len}};

	w->at_leader = client_submit(w->api->calls->leader, &op, CALL_TIMEOUT_MS, cb, w);
	client_act_for(w->at_leader, w->rights.caller, w->rights.author);
	client_set_source(w->at_leader, &w->source);
	buf_free(steps);
	api_wake(w->api, 0);
}

static void on_key_removed(void *waiter, const struct fs_result *)
{
	struct waiter *w = waiter;

	w->at_leader = NULL;
	waiter_free(w);
}

static void remove_key(struct waiter *w)
{
	const struct etcd_range key = own_key_of(w);
	const bool is_creator = w->joined == w->revision && w->written == w->revision;
	struct waiter *duplicate = waiter_find_duplicate(w);
	struct buf steps = {0};

	/* Keep the key if another waiter with the same lease still needs it. */
	if (duplicate != NULL) {
		duplicate->written = MAX(duplicate->written, w->written);
		waiter_free(w);
		return;
	}
	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_compare = 1, .n_success = 1});
	etcd_step_put(&steps, &(struct etcd_step){ETCD_COMPARE, key, .target = ETCD_MOD,
	                                          .number = (int64_t)w->written});
	if (!is_creator) {
		etcd_step_put(&steps,
		              &(struct etcd_step){ETCD_TXN, .n_compare = 1, .n_failure = 1});
		etcd_step_put(&steps,
		              &(struct etcd_step){ETCD_COMPARE, w->all, .target = ETCD_CREATE,
		                                  .relation = ETCD_GREATER,
		                                  .number = (int64_t)w->revision - 1});
	}
	etcd_step_put(&steps, &(struct etcd_step){.kind = ETCD_DELETE, .range = key});
	send_without_call(w, &steps, on_key_removed);
}

/* Remove the key of a canceled request, unless the key is first in the queue. An earlier request with the same lease
 * may be holding the lock with that first key. */
static void on_place_found(void *waiter, const struct fs_result *result)
{
	struct waiter *w = waiter;
	struct queue_place p;

	w->at_leader = NULL;
	if (parse_place(result, &p) && p.has_key && !p.is_first) {
		w->revision = p.key.create_revision;
		/* If w->written is unknown, remove the key only if nobody has written it since its creation. A later
		 * write may come from another request, which still needs the key. */
		if (w->written == 0)
			w->written = w->revision;
		remove_key(w);
	} else {
		waiter_free(w);
	}
}

/* Find out whether the put of a canceled request has created a key. This transaction only reads, but it goes through
 * the Raft log, so that it runs after that put. */
static void find_place(struct waiter *w)
{
	struct buf steps = {0};

	add_place_steps(w, &steps);
	send_without_call(w, &steps, on_place_found);
}

/* Runs when the request ends. If the waiter is still in the queue, remove its key, unless another request may hold the
 * lock with that key (see the top of this file).
 *
 * This function must not use the store: a node that stops because it could not install a Raft snapshot has no store. */
static void leave_queue(struct call *c)
{
	struct waiter *w = c->wait;

	w->call = NULL;
	w->rights = c->rights;
	w->source = (struct change_source){c->rights.job, .command = c->command};
	if (!w->is_queued)
		waiter_free(w);
	else if (w->revision != 0)
		remove_key(w);
	else
		find_place(w);
}

/* ---- waiting ---- */

static void answer_campaign(struct call *c, uint64_t create_revision)
{
	struct emitter *e = call_begin_answer(c, c->wait->joined);
	const size_t leader = emit_begin(e, 2, "leader");

	emit_bytes(e, 1, "name", fs_str_of_buf(&c->wait->name));
	emit_bytes(e, 2, "key", fs_str_of_buf(&c->wait->key));
	emit_number(e, 3, "rev", create_revision);
	emit_number(e, 4, "lease", c->lease_id);
	emit_end(e, leader);
}

static void check_read(struct call *c);

static void read_place(struct call *c)
{
	buf_clear(&c->steps);
	add_place_steps(c->wait, &c->steps);
	call_read(c, check_read);
}

/* Sleep until the waiter's own key, or a key in the range `blocker`, is deleted at the log index `index` or later. */
static void wait_for_deletion(struct waiter *w, struct etcd_range blocker, raft_index index)
{
	w->ranges[0] = own_key_of(w);
	w->ranges[1] = blocker;
	w->n_ranges = 2;
	w->ignores_puts = true;
	w->index = index;
	waiter_sleep(w, read_place);
}

/* Sleep until `blocker`, the key just before the waiter's own, is deleted. Clients can also put very long keys below
 * the lock's name. To save memory, such a key is not copied: the waiter then wakes at any deletion below the name. */
static void wait_for_blocker(struct call *c, const struct etcd_key *blocker)
{
	struct waiter *w = c->wait;
	struct etcd_range range = w->all;

	if (blocker->path.len <= w->name.len + WAITER_SUFFIX_BYTES_MAX) {
		buf_clear(&w->blocker);
		buf_put(&w->blocker, "/", emit_has_slash(&w->all, blocker) ? 1 : 0);
		buf_put(&w->blocker, blocker->path.p, blocker->path.len);
		range = recipe_one_key(fs_str_of_buf(&w->blocker));
	}
	wait_for_deletion(w, range, c->result.index + 1);
}

/* Find the key that this waiter must wait for. Use the key of an older waiter on this node if there is one. That avoids
 * reading the queue from the store, which has to sort all its keys. */
static void find_blocker(struct call *c)
{
	struct waiter *w = c->wait;
	const struct waiter *older = waiter_find_older(w);

	if (older == NULL) {
		read_place(c);
		return;
	}
	buf_put(&w->blocker, older->key.data, older->key.len);
	/* Start watching at older->index. `older` has already read the watch events before that index, and none of them
	 * deleted its key. */
	wait_for_deletion(w, recipe_one_key(fs_str_of_buf(&w->blocker)),
	                  MIN(MAX(older->revision, older->index), w->revision));
}

/* End the wait, and answer the request. `create_revision` is that of the waiter's key. It is 0 if the key is gone, and
 * then the request fails.
 *
 * The key is gone if a client deleted it, or if its lease expired. The request then gets code 2 (Unknown). */
static void end_waiting(struct call *c, uint64_t create_revision)
{
	const bool is_campaign = c->variant;

	c->wait->is_queued = false;
	if (create_revision == 0)
		api_error_set(&c->error, API_UNKNOWN, "%s",
		              is_campaign ? "election: not leader" : "mutex: session is expired");
	else if (is_campaign)
		answer_campaign(c, create_revision);
	else
		emit_bytes(call_begin_answer(c, c->result.index), 2, "key",
		           fs_str_of_buf(&c->wait->key));
}

static void check_place(struct call *c)
{
	struct waiter *w = c->wait;
	struct queue_place p;

	if (!parse_place(&c->result, &p)) {
		read_place(c);
	} else if (!p.has_key || p.key.create_revision > w->joined || p.key.lease != c->lease_id) {
		end_waiting(c, 0);
	} else if (p.is_first) {
		end_waiting(c, p.key.create_revision);
	} else if (w->revision == 0) {
		w->revision = p.key.create_revision;
		read_place(c);
	} else {
		wait_for_blocker(c, &p.other);
	}
}

/* Retry a read that failed temporarily, as during a Raft election, so that the waiter keeps its place in the queue. */
static void check_read(struct call *c)
{
	if (recipe_is_transient(c->result.err))
		call_wait(c, RETRY_MS, read_place);
	else if (recipe_check_result(c))
		check_place(c);
}

/* ---- joining the queue ---- */

/* Append the transaction that puts the waiter's key into the lock's queue. A key that already exists keeps its place.
 *
 * As in etcd, nothing is written if the client already holds the lock, unless `must_write` is set. The transaction
 * detects that by two comparisons: the key already has the wanted value, and all keys in the queue have the client's
 * lease. */
static void add_join_steps(struct call *c, bool must_write)
{
	const struct waiter *w = c->wait;
	const struct etcd_range key = own_key_of(w);
	const struct fs_str value = fs_str_of_buf(&w->value);

	recipe_add_step(c, (struct etcd_step){ETCD_TXN, .n_success = 3});
	if (!must_write) {
		recipe_add_step(c, (struct etcd_step){ETCD_TXN, .n_compare = 2, .n_failure = 1});
		recipe_add_step(c,
		                (struct etcd_step){ETCD_COMPARE, key, value, .target = ETCD_VALUE});
		recipe_add_step(c, (struct etcd_step){ETCD_COMPARE, w->all, .target = ETCD_LEASE,
		                                      .number = (int64_t)c->lease_id});
	}
	recipe_add_step(c, (struct etcd_step){ETCD_PUT, key, value, .lease = c->lease_id});
	/* Only count the keys of the queue here. Finding the preceding key would sort them while the log entry is
	 * applied, which would delay all other changes on every node. */
	recipe_add_step(c, (struct etcd_step){ETCD_RANGE, key, .keys_only = true});
	recipe_add_step(c, (struct etcd_step){ETCD_RANGE, w->all, .count_only = true});
}

static void send_join(struct call *c, call_fn next)
{
	recipe_send_change(c, next);
	if (c->error.code != API_OK)
		return;
	c->wait->is_queued = true;
	c->on_free = leave_queue;
	waiter_mark_duplicates(c->wait);
}

static void check_write(struct call *c)
{
	struct waiter *w = c->wait;
	struct queue_place p;
	const bool has_key = parse_place(&c->result, &p) && p.has_key;

	buf_free(&w->value);
	w->joined = c->result.index;
	w->written = MAX(w->written, w->joined);
	w->is_queued = recipe_check_result(c);
	if (has_key && p.n_keys == 1) {
		end_waiting(c, p.key.create_revision);
	} else if (w->is_queued) {
		/* If this transaction created the key, all other keys in the queue are older. */
		if (has_key && p.key.create_revision == w->joined)
			w->revision = w->joined;
		find_blocker(c);
	}
}

static void write_key(struct call *c)
{
	c->wait->revision = 0;
	buf_clear(&c->steps);
	add_join_steps(c, true);
	send_join(c, check_write);
}

/* Decide whether this request may report that it has the lock, if another request with the same lease has created the
 * key. c->result has the number of keys in the lock's queue at the time of that creation.
 *
 * If the number is 1, the key had the lock from the start. Otherwise the other request would remove the key if it were
 * canceled (case 1 at the top of this file). Writing the key again prevents that. */
static void check_creation(struct call *c)
{
	struct reader r = reader_of(c->result.data, c->result.data_len);
	struct etcd_result range;

	if (c->result.err != 0 || !etcd_result_next(&r, &range) || range.count != 1) {
		write_key(c);
		return;
	}
	/* Answer with the revision of the joining transaction, not with that of this read, at which the key may already
	 * be gone. Clients use the answer's revision as a fencing token. */
	c->result.index = c->wait->joined;
	end_waiting(c, c->wait->revision);
}

static void check_join(struct call *c)
{
	struct waiter *w = c->wait;
	struct queue_place p;
	const bool has_key = parse_place(&c->result, &p) && p.has_key;

	if (c->result.err != 0 || (has_key && p.key.mod_revision == c->result.index)) {
		check_write(c);
	} else if (!has_key || p.n_keys > 1) {
		write_key(c);
	} else {
		w->is_queued = false;
		w->joined = c->result.index;
		w->revision = p.key.create_revision;
		buf_clear(&c->steps);
		recipe_add_step(c, (struct etcd_step){ETCD_RANGE, w->all, .count_only = true,
		                                      .revision = (int64_t)w->revision});
		call_read(c, check_creation);
	}
}

static void check_lease(struct call *c)
{
	if (recipe_check_result(c))
		send_join(c, check_join);
}

void method_lock(struct call *c)
{
	const bool is_campaign = c->variant;
	const struct body_message m = body_next(&c->body);
	const struct fs_str name = body_bytes(m, 1, "name");
	const int64_t lease = body_number(m, 2, "lease");
	const struct fs_str value = is_campaign ? body_bytes(m, 3, "value") : FS_STR("");
	struct waiter *w = waiter_new(c, name);

	if (w == NULL)
		return;
	recipe_choose_lease(c, lease);
	buf_put(&w->key, name.p, name.len);
	/* The key must match that of etcd's Go client, which prints a negative lease id with a sign. */
	buf_printf(&w->key, "/%s%" PRIx64, lease < 0 ? "-" : "",
	           lease < 0 ? -c->lease_id : c->lease_id);
	buf_put(&w->value, value.p, value.len);
	add_join_steps(c, false);
	recipe_grant_lease(c, check_lease);
}

void method_unlock(struct call *c)
{
	const struct fs_str key = body_bytes(body_next(&c->body), 1, "key");

	recipe_add_step(c, (struct etcd_step){.kind = ETCD_DELETE, .range = recipe_one_key(key)});
	recipe_send_change(c, recipe_answer);
}
