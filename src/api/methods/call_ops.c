/* Executes the operations that a call (one client request) needs: reads in this node's replica, and everything else in
 * the leader.
 *
 * The size of a read's result is not known in advance, so a read first runs with a small limit. If the result is too
 * large, or its memory budget is full, the read waits for free memory in the budget of the next larger size, and runs
 * again (docs/internals/api-design.md). Large reads run one at a time. Their results omit most values, which are
 * *deferred*: they are fetched from the replica while the answer is sent. */
#include "call_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <utlist.h>
#include "new_keys.h"
#include "../../client/client.h"
#include "../../model/op_codec.h"
#include "../../model/op_table.h"
#include "../../replica/requests/long_reads.h"

#define MEDIUM_READ_BYTES LONG_READS_RESULT_BYTES_MIN
#define LARGE_READ_MS     60000u /* the timeout of a read with a large result */
/* The memory that is charged for an answer whose values are fetched from the replica while it is sent. */
#define READER_BYTES (1u << 20)
/* The least memory that is reserved for the result of a change, before its real size is known. */
#define CHANGE_BYTES_MIN (64u << 10)
/* The least memory that is reserved for the second attempt of a change. Any one value fits into it. */
#define REPEATED_CHANGE_BYTES (2u << 20)
/* The hard limit for each of the budgets medium_reads, large_reads and changes. */
#define RESULTS_BYTES_MAX (128u << 20)
/* Limits for the linearizable reads that wait in the replica. The first limit applies to a read of one key, and the
 * second to any other read.
 *
 * These reads wait until a majority has confirmed the leader. The replica then executes them all at once, which blocks
 * the event loop. So beyond the limit, a new read only sends an empty query to get the confirmation. Its real query is
 * queued, and runs later. */
#define DIRECT_GETS_MAX   256u
#define DIRECT_RANGES_MAX 16u

/* ---- states and queues ---- */

void call_move_to_queue(struct call *c, struct call **queue)
{
	if (c->queue != NULL)
		DL_DELETE(*c->queue, c);
	c->queue = queue;
	if (queue != NULL)
		DL_APPEND(*queue, c);
}

void call_set_state(struct call *c, enum call_state state)
{
	struct calls *all = c->api->calls;

	if (c->state == CALL_READING)
		HASH_DEL(all->reading, c);
	if (c->state == CALL_AT_LEADER && c->reserved_bytes > 0)
		all->n_reserved_at_leader--;
	budget_stop_waiting(&c->waiter);
	c->state = state;
	if (state == CALL_AT_LEADER && c->reserved_bytes > 0)
		all->n_reserved_at_leader++;
	if (state == CALL_READING)
		HASH_ADD(hh, all->reading, id, sizeof(c->id), c);
}

void call_wake(struct call *c)
{
	call_set_state(c, CALL_RUNNABLE);
	call_move_to_queue(c, &c->api->calls->ready);
}

/* ---- results ---- */

static void evict_call(void *call)
{
	const struct call *c = call;

	exchange_abort(c->exchange);
}

void call_count_memory(struct call *c)
{
	c->memory.evict = evict_call;
	budget_set(c->memory.account->budget, &c->memory,
	           c->steps.len + c->result_bytes.len + c->answer.text.bytes.len +
	                   (c->answer.values.get != NULL ? READER_BYTES : 0));
}

static bool get_deferred_value(void *call, uint64_t ino, uint64_t offset, uint64_t len,
                               struct buf *out)
{
	const struct call *c = call;

	call_usage_add_bytes(c, len);
	return replica_get_value(c->api->calls->replica, c->id, ino, offset, len, out);
}

void call_release_values(struct call *c)
{
	if (c->answer.values.get != NULL)
		replica_release_values(c->api->calls->replica, c->id);
	c->answer.values.get = NULL;
}

void call_set_result(struct call *c, const struct fs_result *result)
{
	buf_free(&c->result_bytes);
	buf_put(&c->result_bytes, result->data, result->data_len);
	c->result = *result;
	c->result.data = c->result_bytes.data;
	call_usage_end(c);
	call_wake(c);
	call_count_memory(c);
	budget_enforce(c->memory.account->budget, RESULTS_BYTES_MAX);
	api_wake(c->api, 0);
}

static bool find_refused_step(const struct call *c, struct etcd_step *step)
{
	struct reader steps = reader_of(c->steps.data, c->steps.len);

	for (uint64_t i = 1; etcd_step_next(&steps, step); i++)
		if (i == c->result.value)
			return true;
	return false;
}

/* Set c->error to say which access right the client lacks. The key in the message comes from the request, because the
 * store's error may be too short to hold it. */
static void explain_refusal(struct call *c)
{
	struct access_refusal why;
	struct etcd_step step;

	if (access_refusal_get(c->result.data, c->result.data_len, &why) &&
	    why.needed == ACCESS_NONE)
		api_error_deny(&c->error, "the lease does not belong to this certificate");
	else if (find_refused_step(c, &step))
		api_error_deny_key(&c->error,
		                   step.kind == ETCD_PUT || step.kind == ETCD_DELETE ? ACCESS_WRITE
		                                                                     : ACCESS_READ,
		                   step.range.key,
		                   step.kind != ETCD_RANGE && step.range.end.len > 0);
	else
		api_error_deny(&c->error,
		               "the certificate does not have the access that this request needs");
}

bool call_check_result(struct call *c)
{
	if (c->result.err == -EACCES)
		explain_refusal(c);
	else if (c->result.err != 0)
		api_error_translate(&c->error, c->result.err);
	return c->result.err == 0;
}

/* ---- memory ---- */

static void use_account(struct call *c, struct budget_account *account)
{
	budget_set(c->memory.account->budget, &c->memory, 0);
	c->memory.account = account;
}

static void wait_for_turn(struct call *c, struct budget_account *account)
{
	call_set_state(c, CALL_QUEUED);
	call_move_to_queue(c, &c->api->calls->timed);
	budget_wait(account, &c->waiter);
	c->queued_ms = api_now_ms(c->api);
	api_wake(c->api, 0);
}

static size_t estimate_result_bytes(const struct calls *all)
{
	return MAX(CHANGE_BYTES_MIN, all->mean_result_bytes);
}

static void reserve_for_change(struct call *c)
{
	c->reserved_bytes = MAX(c->bytes_max, estimate_result_bytes(c->api->calls));
	c->memory.evict = NULL;
	budget_set(&c->api->changes, &c->memory, c->reserved_bytes);
	call_wake(c);
}

void call_note_result_size(struct call *c)
{
	struct calls *all = c->api->calls;

	if (c->reserved_bytes > 0)
		all->mean_result_bytes = (7 * all->mean_result_bytes + c->result.data_len) / 8;
}

static void wait_for_result_bytes(struct call *c, uint32_t bytes, call_fn next)
{
	c->bytes_max = bytes;
	c->then = next;
	c->is_confirmed = false;
	c->deadline_ms = api_now_ms(c->api) + c->timeout_ms;
	use_account(c, &c->client->changes);
	if (budget_has_room(&c->client->changes))
		reserve_for_change(c);
	else
		wait_for_turn(c, &c->client->changes);
}

void call_wait_for_memory(struct call *c, call_fn next)
{
	wait_for_result_bytes(c, 0, next);
}

bool call_wait_for_more_memory(struct call *c, call_fn next)
{
	if (c->bytes_max < REPEATED_CHANGE_BYTES)
		wait_for_result_bytes(c, REPEATED_CHANGE_BYTES, next);
	else if (c->bytes_max < ETCD_RESULT_BYTES_MAX)
		wait_for_result_bytes(c, ETCD_RESULT_BYTES_MAX, next);
	else if (c->bytes_max < ETCD_LARGE_RESULT_BYTES_MAX)
		wait_for_result_bytes(c, ETCD_LARGE_RESULT_BYTES_MAX, next);
	else
		return false;
	return true;
}

/* The size limit for the result of a change. A change that exceeds it must be sent again, so it is more than the
 * reservation: twice the estimate, and the n-th of the changes that are under way may return 1/n of the largest result.
 * For 250 changes, these fractions add up to six such results. */
static uint32_t choose_result_limit(const struct call *c)
{
	const struct calls *all = c->api->calls;
	const size_t fraction = ETCD_RESULT_BYTES_MAX / (all->n_reserved_at_leader + 1);
	const size_t bytes =
	        MIN(ETCD_RESULT_BYTES_MAX, MAX(2 * estimate_result_bytes(all), fraction));

	return MAX(c->bytes_max, (uint32_t)bytes);
}

/* ---- operations that are sent to the leader ---- */

/* Create the raftfs client that forwards operations to the leader. It first connects to this node, and learns the other
 * members from it. */
static struct client *new_leader_client(const struct api *a)
{
	const struct config *config = a->opts.config;
	struct client_opts opts = {.nodes = {*a->opts.self},
	                           .n_nodes = 1,
	                           .session_timeout_ms = config->session_timeout_ms,
	                           .tls = a->opts.tls,
	                           .shares_tls_with_node = true,
	                           .owner = config->owner};

	memcpy(opts.cluster, config->name, sizeof(opts.cluster));
	/* cppcheck-suppress returnDanglingLifetime ; the client copies its options */
	return a->shell.new_client(a->shell.ctx, &opts);
}

static void on_leader_result(void *call, const struct fs_result *result)
{
	struct call *c = call;

	c->api->acknowledged = MAX(c->api->acknowledged, result->index);
	call_set_result(c, result);
}

static void send_to_leader(struct call *c, const struct fs_op *op, call_fn next)
{
	struct calls *all = c->api->calls;

	if (c->error.code != API_OK)
		return;
	if (all->leader == NULL)
		all->leader = new_leader_client(c->api);
	call_release_values(c);
	call_set_state(c, CALL_AT_LEADER);
	call_usage_begin(c, fs_op_is_write(op->kind));
	c->then = next;
	c->at_leader = client_submit(all->leader, op, c->timeout_ms, on_leader_result, c);
	client_act_for(c->at_leader, c->rights.caller, c->rights.author);
	if (c->command == 0)
		c->command = all->last_command = all->last_command % UINT32_MAX + 1;
	if (fs_op_is_write(op->kind))
		client_set_source(c->at_leader,
		                  &(struct change_source){c->rights.job, .command = c->command});
}

/* The leader sees only this node's certificate. So the role in the API client's certificate is checked here. */
void call_leader(struct call *c, const struct fs_op *op, call_fn next)
{
	if (c->rights.is_reader && fs_op_right(op->kind) > FS_RIGHT_READ)
		api_error_deny(&c->error,
		               "the certificate has the role 'reader', which allows no changes");
	send_to_leader(c, op, next);
}

void call_change(struct call *c, uint32_t flags, call_fn next)
{
	struct fs_op op = {FS_OP_ETCD_CHANGE, flags,
	                   .etcd = {c->steps.data, (uint32_t)c->steps.len}};

	c->bytes_max = c->reserved_bytes > 0 ? choose_result_limit(c) : ETCD_RESULT_BYTES_MAX;
	op.etcd.bytes_max = c->bytes_max < ETCD_RESULT_BYTES_MAX ? c->bytes_max : 0;
	op.etcd.is_large = c->bytes_max > ETCD_RESULT_BYTES_MAX;
	new_keys_set_modes(&op, c->api->opts.config);
	call_leader(c, &op, next);
}

void call_take_kept_result(struct call *c)
{
	struct buf kept = {0};

	if (!replica_take_result(c->api->opts.replica, c->result.index, &kept))
		return;
	buf_free(&c->result_bytes);
	c->result_bytes = kept;
	c->result.data = c->result_bytes.data;
	c->result.data_len = (uint32_t)c->result_bytes.len;
	call_count_memory(c);
	budget_enforce(c->memory.account->budget, RESULTS_BYTES_MAX);
}

void call_new_revision(struct call *c, call_fn next)
{
	struct fs_op op = {.kind = FS_OP_ETCD_CHANGE};
	SCOPED(buf_free) struct buf empty = {0};

	etcd_step_put(&empty, &(struct etcd_step){.kind = ETCD_TXN});
	op.etcd.steps = empty.data;
	op.etcd.steps_len = (uint32_t)empty.len;
	send_to_leader(c, &op, next);
}

/* ---- reads ---- */

void call_read(struct call *c, call_fn next)
{
	if (c->error.code != API_OK)
		return;
	call_release_values(c);
	call_set_state(c, CALL_MUST_READ);
	call_usage_begin(c, false);
	c->then = next;
	c->deadline_ms = api_now_ms(c->api) + c->timeout_ms;
	c->min_index = c->serializable ? c->api->acknowledged : 0;
}

static bool is_large(const struct call *c)
{
	return c->bytes_max > MEDIUM_READ_BYTES;
}

static void send_read(struct calls *all, struct call *c, uint32_t bytes_max)
{
	struct wire_request request = {
	        .id = ++all->last_id,
	        .local = c->is_confirmed,
	        .origin.caller = c->rights.caller,
	        .op.flags = FS_F_ANY_KEY,
	        .op.etcd = {c->steps.data, bytes_max > 0 ? (uint32_t)c->steps.len : 0,
	                    .bytes_max = bytes_max},
	};

	if (all->replica == NULL)
		all->replica = replica_add_client(all->api->opts.replica, all->api, FS_RIGHT_NODE,
		                                  0, "etcd's API");
	c->id = request.id;
	c->bytes_max = bytes_max;
	if (is_large(c)) {
		all->large_read_id = c->id;
		c->deadline_ms = all->large_read_deadline_ms = api_now_ms(all->api) + LARGE_READ_MS;
	}
	call_set_state(c, CALL_READING);
	api_send_read(all->api, all->replica, &request);
}

/* Returns the size limit for the result of a read's first attempt. The limit is smaller if the client's memory budget
 * is full. */
static uint32_t choose_first_limit(const struct call *c)
{
	return budget_has_room(&c->client->medium_reads) ? MEDIUM_READ_BYTES : BUDGET_FREE_BYTES;
}

/* Decide whether a read must run again. Returns the budget account in which the read must first wait for free memory,
 * or NULL if `result` is final. A read runs again in two cases:
 * - Its result was too large for the size limit, or for the memory budget.
 * - It has only sent an empty query, to have a majority confirm the leader. */
static struct budget_account *find_next_account(const struct call *c,
                                                const struct fs_result *result)
{
	struct api_client *client = c->client;

	if (c->bytes_max == 0)
		return result->err == 0 ? &client->buffers : NULL;
	if (is_large(c))
		return NULL;
	if (result->err == -EMSGSIZE && c->bytes_max < MEDIUM_READ_BYTES)
		return &client->medium_reads;
	if (result->err == -EMSGSIZE || result->err == -E2BIG)
		return &client->large_reads;
	/* The memory budget may have filled up while the read waited for a majority to confirm the leader. In that case
	 * drop the result, and wait for free memory. A read with is_confirmed set did not wait for a majority. */
	if (!c->is_confirmed && result->data_len > BUDGET_FREE_BYTES &&
	    !budget_has_room(&client->medium_reads))
		return &client->medium_reads;
	return NULL;
}

void calls_take_reply(struct calls *all, const struct wire_reply *reply)
{
	const int err = reply->result.err;
	const bool has_deferred_values = err == 0 && reply->result.value > 0;
	struct budget_account *account;
	struct call *c;

	if (reply->id == all->large_read_id) {
		all->large_read_deadline_ms = 0; /* the next large read can start */
		api_wake(all->api, 0);
	}
	HASH_FIND(hh, all->reading, &reply->id, sizeof(reply->id), c);
	if (c == NULL) {
		if (has_deferred_values)
			replica_release_values(all->replica, reply->id);
		return;
	}
	if (has_deferred_values)
		c->answer.values = (struct answer_values){get_deferred_value, c};
	if (err == RFS_ENOTLEADER || err == RFS_EBUSYLIMIT) {
		call_set_state(c, CALL_MUST_READ);
	} else if ((account = find_next_account(c, &reply->result)) != NULL) {
		/* This node now has all changes that were acknowledged before the request. So the next attempt can read
		 * locally, without asking a majority. */
		c->is_confirmed = true;
		wait_for_turn(c, account);
	} else {
		call_set_result(c, &reply->result);
	}
}

static bool may_read_directly(const struct calls *all, const struct call *c)
{
	const unsigned n = HASH_COUNT(all->reading);
	struct reader steps = reader_of(c->steps.data, c->steps.len);
	struct etcd_step step;

	return budget_has_room(&c->client->buffers) &&
	       (n < DIRECT_RANGES_MAX || (n < DIRECT_GETS_MAX && etcd_step_next(&steps, &step) &&
	                                  step.kind == ETCD_RANGE && step.range.end.len == 0));
}

void call_try_read(struct call *c)
{
	struct calls *all = c->api->calls;

	/* If the leader has died, this node learns only from the next leader that c->min_index is committed. */
	if (api_must_catch_up(all->api, c->min_index)) {
		all->awaited = all->awaited != 0 ? MIN(all->awaited, c->min_index) : c->min_index;
		return;
	}
	if (c->is_local) {
		c->is_local = false;
		call_wake(c);
		return;
	}
	use_account(c, &c->client->medium_reads);
	c->is_confirmed = c->serializable;
	if (c->is_confirmed)
		wait_for_turn(c, &c->client->buffers);
	else
		send_read(all, c, may_read_directly(all, c) ? choose_first_limit(c) : 0);
}

struct call *calls_take_turn(struct calls *all, struct budget *b)
{
	struct api *a = all->api;
	struct call *c;

	if (b->waiting == NULL ||
	    (b == &a->large_reads && api_now_ms(all->api) < all->large_read_deadline_ms) ||
	    (c = budget_take_turn(b)) == NULL)
		return NULL;
	c->deadline_ms += api_now_ms(all->api) - c->queued_ms;
	if (b == &a->changes) {
		reserve_for_change(c);
	} else if (b == &a->large_reads) {
		use_account(c, &c->client->large_reads);
		send_read(all, c, ETCD_LARGE_RESULT_BYTES_MAX);
	} else {
		send_read(all, c, b == &a->buffers ? choose_first_limit(c) : MEDIUM_READ_BYTES);
	}
	return c;
}
