/* Runs calls, and executes their operations.
 *
 * The size of a read's result is not known in advance. So each read first runs with a small limit.
 * The reads that exceed it run again, one at a time, and only while the budget has room. The
 * result of such a read lacks most values: the answer gets them from the replica while it is sent. */
#include "call.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <utlist.h>
#include "../base/mem.h"
#include "../client/uv/client_uv.h"
#include "../model/op_table.h"

#define RETRY_MS          20u
#define SMALL_READ_BYTES  (256u << 10)
#define LARGE_READ_MS     60000u /* a large read may take this long, and wait this long for others */
#define READER_BYTES      (2u << 20) /* what the budget counts for the reader of deferred values */
#define ANSWERS_BYTES_MAX (128u << 20) /* all answers together */
/* After this time without a leader, streams end if their clients have asked for that. */
#define NO_LEADER_MS 3000u

struct calls {
	struct api *api;
	/* Calls that can go on. Parsing a large request is slow, so small ones have their own queue. */
	struct call *ready, *ready_large;
	struct call *timed;   /* calls with a deadline_ms, which are checked every RETRY_MS */
	struct call *streams; /* streams that wait for their clients */
	struct call *reading; /* by id */
	uint64_t last_id, check_ms, leader_seen_ms;
	/* The clients for the local replica and for the leader are created at their first use. */
	struct replica_client *replica;
	struct client *leader;
	/* The latest change through this node's API. Serializable reads include it. */
	raft_index changed;
	raft_index awaited; /* a read waits until this index is applied; 0: none */
	uint64_t large_read_id, large_read_deadline_ms; /* deadline 0: no large read runs */
};

/* ---- queues ---- */

/* `queue` may be NULL. */
static void move_to_queue(struct call *c, struct call **queue)
{
	if (c->queue != NULL)
		DL_DELETE(*c->queue, c);
	c->queue = queue;
	if (queue != NULL)
		DL_APPEND(*queue, c);
}

static void set_state(struct call *c, enum call_state state)
{
	struct calls *all = c->api->calls;

	if (c->state == CALL_READING)
		HASH_DEL(all->reading, c);
	c->state = state;
	if (state == CALL_READING)
		HASH_ADD(hh, all->reading, id, sizeof(c->id), c);
}

static void make_runnable(struct call *c)
{
	set_state(c, CALL_RUNNABLE);
	move_to_queue(c, &c->api->calls->ready);
}

/* ---- results ---- */

/* Record the size of the answer in the budget, and that the answer has made progress. */
static void count_memory(struct call *c)
{
	budget_set(&c->api->answers, &c->memory,
	           c->steps.len + c->result_bytes.len + c->answer.text.bytes.len +
	                   (c->answer.values.get != NULL ? READER_BYTES : 0));
}

static bool get_deferred_value(void *call, uint64_t ino, uint64_t offset, uint64_t len,
                               struct buf *out)
{
	const struct call *c = call;

	return replica_get_value(c->api->calls->replica, c->id, ino, offset, len, out);
}

static void release_deferred_values(struct call *c)
{
	if (c->answer.values.get != NULL)
		replica_release_values(c->api->calls->replica, c->id);
	c->answer.values.get = NULL;
}

static void set_result(struct call *c, const struct fs_result *result)
{
	buf_free(&c->result_bytes);
	buf_put(&c->result_bytes, result->data, result->data_len);
	c->result = *result;
	c->result.data = c->result_bytes.data;
	make_runnable(c);
	count_memory(c);
	budget_enforce(&c->api->answers, ANSWERS_BYTES_MAX);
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

/* The key is taken from the request, because it can be too long for the store's refusal. */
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
		api_error_deny(&c->error, "the certificate lacks a right for this request");
}

bool call_check_result(struct call *c)
{
	if (c->result.err == -EACCES)
		explain_refusal(c);
	else if (c->result.err != 0)
		api_error_translate(&c->error, c->result.err);
	return c->result.err == 0;
}

bool call_check_admin(struct call *c, const char *what)
{
	char why[128];

	if (c->rights.caller.is_limited) {
		(void)snprintf(why, sizeof(why), "%s needs a certificate with the role 'admin'",
		               what);
		api_error_deny(&c->error, why);
	}
	return c->error.code == API_OK;
}

enum etcd_dialect call_dialect(const struct call *c)
{
	if (c->format == API_PROTOBUF)
		return ETCD_EXACT;
	return store_version(api_store(c->api)) >= FS_VERSION_0_2 ? ETCD_LOOSE : ETCD_PATHS;
}

struct emitter *call_begin_answer(struct call *c, raft_index revision)
{
	emit_begin_answer(&c->answer.text);
	api_emit_header(c->api, &c->answer.text, revision);
	return &c->answer.text;
}

/* ---- operations of the leader ---- */

/* The client connects to this node, and learns the other members from it. */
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
	return client_new(a->loop, &opts);
}

static void on_leader_result(void *call, const struct fs_result *result)
{
	struct call *c = call;

	c->api->calls->changed = MAX(c->api->calls->changed, result->index);
	set_result(c, result);
}

static void send_to_leader(struct call *c, const struct fs_op *op, call_fn next)
{
	struct calls *all = c->api->calls;

	if (c->error.code != API_OK)
		return;
	if (all->leader == NULL)
		all->leader = new_leader_client(c->api);
	release_deferred_values(c);
	set_state(c, CALL_AT_LEADER);
	c->then = next;
	c->at_leader = client_submit(all->leader, op, c->timeout_ms, on_leader_result, c);
	client_act_for(c->at_leader, c->rights.caller, c->rights.author);
}

/* The leader sees only the role of this node, so the client's role is checked here. */
void call_leader(struct call *c, const struct fs_op *op, call_fn next)
{
	if (c->rights.is_reader && fs_op_right(op->kind) > FS_RIGHT_READ)
		api_error_deny(&c->error,
		               "the certificate has the role 'reader', which allows no changes");
	send_to_leader(c, op, next);
}

void call_take_kept_result(struct call *c)
{
	buf_free(&c->result_bytes);
	if (!replica_take_result(c->api->opts.replica, c->result.index, &c->result_bytes))
		return;
	c->result.data = c->result_bytes.data;
	c->result.data_len = (uint32_t)c->result_bytes.len;
	count_memory(c);
	budget_enforce(&c->api->answers, ANSWERS_BYTES_MAX);
}

void call_new_revision(struct call *c, call_fn next)
{
	struct fs_op op = {.kind = FS_OP_ETCD_CHANGE};
	struct buf empty = {0};

	etcd_step_put(&empty, &(struct etcd_step){.kind = ETCD_TXN});
	op.etcd.steps = empty.data;
	op.etcd.steps_len = (uint32_t)empty.len;
	send_to_leader(c, &op, next);
	buf_free(&empty);
}

/* ---- reads ---- */

void call_read(struct call *c, call_fn next)
{
	if (c->error.code != API_OK)
		return;
	if (c->steps.len == 0)
		etcd_step_put(&c->steps, &(struct etcd_step){.kind = ETCD_TXN});
	release_deferred_values(c);
	set_state(c, CALL_MUST_READ);
	c->then = next;
	c->deadline_ms = clock_mono_ms() + c->timeout_ms;
	c->min_index = c->serializable ? c->api->calls->changed : 0;
}

static bool may_send_read(struct calls *all, const struct call *c)
{
	/* Without a leader, the node would wait for min_index in vain. */
	if (api_applied(all->api) < c->min_index && api_knows_leader(all->api)) {
		all->awaited = all->awaited != 0 ? MIN(all->awaited, c->min_index) : c->min_index;
		return false;
	}
	return !c->is_large || (clock_mono_ms() >= all->large_read_deadline_ms &&
	                        budget_make_room(&all->api->answers));
}

static void send_read(struct calls *all, struct call *c)
{
	struct replica *r = all->api->opts.replica;
	const struct wire_request request = {
	        .id = ++all->last_id,
	        .local = c->serializable,
	        .in_process = true,
	        .origin.caller = c->rights.caller,
	        .op.kind = FS_OP_ETCD_READ,
	        .op.flags = call_dialect(c) != ETCD_PATHS ? FS_F_ANY_KEY : 0,
	        .op.etcd = {.steps = c->steps.data,
	                    .steps_len = (uint32_t)c->steps.len,
	                    .bytes_max =
	                            c->is_large ? ETCD_LARGE_RESULT_BYTES_MAX : SMALL_READ_BYTES},
	};

	if (all->replica == NULL)
		all->replica = replica_add_client(r, all->api, FS_RIGHT_NODE, 0, "etcd's API");
	if (c->is_large) {
		all->large_read_id = request.id;
		all->large_read_deadline_ms = clock_mono_ms() + LARGE_READ_MS;
	}
	c->id = request.id;
	set_state(c, CALL_READING);
	replica_set_time(r, clock_mono_ns(), clock_real_ns());
	(void)replica_receive_request(
	        all->replica, &(struct wire_message){.type = FRAME_REQUEST, .request = &request},
	        NULL);
	api_wake(all->api, 0);
}

void calls_take_reply(struct calls *all, const struct wire_reply *reply)
{
	const int err = reply->result.err;
	const bool has_deferred_values = err == 0 && reply->result.value > 0;
	struct call *c;

	if (reply->id == all->large_read_id) {
		all->large_read_deadline_ms = 0;
		all->check_ms = 0; /* the next large read can start */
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
		set_state(c, CALL_MUST_READ);
	} else if (err == -EMSGSIZE && !c->is_large) {
		c->is_large = true;
		c->deadline_ms = clock_mono_ms() + LARGE_READ_MS;
		set_state(c, CALL_MUST_READ);
		move_to_queue(c, &all->ready);
		api_wake(all->api, 0);
	} else {
		set_result(c, &reply->result);
	}
}

static void try_read(struct calls *all, struct call *c)
{
	if (may_send_read(all, c))
		send_read(all, c);
}

/* ---- the client ---- */

static size_t read_answer(void *call, char *out, size_t bytes_max)
{
	struct call *c = call;
	const size_t n = answer_read(&c->answer, out, bytes_max);

	if (c->answer.is_broken)
		exchange_abort(c->exchange);
	count_memory(c);
	return n;
}

static void free_answer(struct call *c)
{
	budget_set(&c->api->answers, &c->memory, 0);
	release_deferred_values(c);
	answer_free(&c->answer);
	buf_free(&c->steps);
	buf_free(&c->result_bytes);
}

static void send_answer(struct call *c)
{
	_Static_assert(ANSWER_UNKNOWN_BYTES == EXCHANGE_UNKNOWN_BYTES, "");

	if (answer_is_whole(&c->answer)) {
		exchange_send(c->exchange, &c->answer.text.bytes);
		free_answer(c);
	} else {
		exchange_send_pulled(c->exchange, (struct exchange_source){answer_size(&c->answer),
		                                                           read_answer, c});
	}
}

static void end_call(struct call *c)
{
	set_state(c, CALL_ENDED);
	move_to_queue(c, NULL);
	if (c->error.code == API_DENIED)
		exchange_log_refusal(c->exchange, c->error.detail);
	if (c->error.code != API_OK)
		free_answer(c);
	else if (!c->is_stream)
		send_answer(c);
	exchange_end(c->exchange, c->error.code != API_OK ? &c->error : NULL);
}

/* A stream takes no further request until its client has accepted the earlier answers. */
static void receive_request(struct calls *all, struct call *c)
{
	struct fs_str message;

	if (c->is_stream)
		move_to_queue(c, &all->streams);
	if (c->is_stream && !exchange_can_send(c->exchange))
		return;
	if (exchange_receive(c->exchange, &message)) {
		c->body = body_of(c->format, message.p, message.len, &c->error);
		set_state(c, CALL_RUNNABLE);
		move_to_queue(c, message.len > BUDGET_FREE_BYTES ? &all->ready_large : &all->ready);
	} else if (exchange_input_ended(c->exchange)) {
		if (!c->is_stream)
			api_error_set(&c->error, API_INTERNAL,
			              "raftfs: the request has no message");
		end_call(c);
	}
}

void call_receive(struct call *c, call_fn next)
{
	c->then = next;
	if (c->is_stream) {
		if (c->answer.text.bytes.len > 0)
			send_answer(c);
		set_state(c, CALL_RECEIVING);
	} else if (body_has_more(&c->body)) {
		set_state(c, CALL_RUNNABLE);
	}
}

struct exchange *call_hand_over(struct call *c)
{
	struct exchange *x = c->exchange;

	c->exchange = NULL;
	return x;
}

void call_wait(struct call *c, uint64_t ms, call_fn next)
{
	set_state(c, CALL_WAITING);
	c->then = next;
	c->deadline_ms = clock_mono_ms() + ms;
}

/* ---- from start to end ---- */

static void free_call(void *call)
{
	struct call *c = call;

	if (c->state == CALL_AT_LEADER)
		client_cancel(c->at_leader);
	set_state(c, CALL_ENDED);
	move_to_queue(c, NULL);
	free_answer(c);
	free(c);
}

static void on_client_ready(void *call)
{
	struct call *c = call;

	if (c->state == CALL_RECEIVING)
		move_to_queue(c, &c->api->calls->ready);
}

static void evict_call(void *call)
{
	const struct call *c = call;

	exchange_abort(c->exchange);
}

void call_start(struct exchange *x, call_fn method, bool is_stream)
{
	static const struct exchange_handler handler = {on_client_ready, free_call};
	const struct exchange_head *head = exchange_head(x);
	const enum api_format format = head->is_grpc ? API_PROTOBUF : API_JSON;
	struct call *c = mem_alloc(sizeof(*c));

	*c = (struct call){.api = head->api,
	                   .exchange = x,
	                   .format = format,
	                   .rights = *head->rights,
	                   .timeout_ms = CALL_TIMEOUT_MS,
	                   .state = is_stream ? CALL_RUNNABLE : CALL_RECEIVING,
	                   .is_stream = is_stream,
	                   .then = method,
	                   .memory = {.evict = evict_call, .ctx = c},
	                   .answer.text.format = format};
	exchange_attach(x, &handler, c);
	move_to_queue(c, &c->api->calls->ready);
}

/* Run the next function, and start what it has asked for. */
static void run_call(struct calls *all, struct call *c)
{
	c->state = CALL_ENDED; /* an operation changes this state */
	c->then(c);
	body_release(&c->body);
	if (c->exchange == NULL) {
		free_call(c);
		return;
	}
	switch (c->state) {
	case CALL_RECEIVING:
	case CALL_RUNNABLE:
	case CALL_MUST_READ: move_to_queue(c, &all->ready); break;
	case CALL_WAITING: move_to_queue(c, &all->timed); break;
	case CALL_ENDED: end_call(c); break;
	case CALL_AT_LEADER: api_wake(all->api, 0); break;
	case CALL_READING: break;
	}
}

static void advance_call(struct calls *all, struct call *c)
{
	move_to_queue(c, c->state == CALL_MUST_READ ? &all->timed : NULL);
	if (c->state == CALL_RECEIVING)
		receive_request(all, c);
	else if (c->state == CALL_MUST_READ)
		try_read(all, c);
	else
		run_call(all, c);
}

/* ---- all calls ---- */

static void advance_queue(struct calls *all, struct call *const *queue)
{
	uint64_t end_ns;

	if (*queue == NULL)
		return;
	end_ns = clock_mono_ns() + API_SLICE_NS;
	do
		advance_call(all, *queue);
	while (*queue != NULL && clock_mono_ns() < end_ns);
}

static void check_timed_calls(struct calls *all, uint64_t now_ms)
{
	const int err = api_knows_leader(all->api) ? RFS_EUNKNOWN : RFS_ENOQUORUM;
	struct call *c, *next;

	DL_FOREACH_SAFE (all->timed, c, next) {
		if (now_ms >= c->deadline_ms && c->state == CALL_WAITING)
			make_runnable(c);
		else if (now_ms >= c->deadline_ms)
			set_result(c, &(struct fs_result){.err = err});
		else if (c->state == CALL_MUST_READ)
			move_to_queue(c, &all->ready);
	}
}

/* The clients then connect to another node, and renew their leases there. */
static void end_streams_without_leader(struct calls *all, uint64_t now_ms)
{
	struct call *c, *next;

	if (api_knows_leader(all->api))
		all->leader_seen_ms = now_ms;
	if (now_ms - all->leader_seen_ms < NO_LEADER_MS + all->api->opts.config->election_max_ms)
		return;
	DL_FOREACH_SAFE (all->streams, c, next) {
		if (exchange_head(c->exchange)->needs_leader) {
			api_error_translate(&c->error, RFS_ENOQUORUM);
			end_call(c);
		}
	}
}

void calls_work(struct calls *all)
{
	const uint64_t now_ms = clock_mono_ms();

	if (now_ms >= all->check_ms ||
	    (all->awaited != 0 && api_applied(all->api) >= all->awaited)) {
		all->awaited = 0;
		all->check_ms = now_ms + RETRY_MS;
		check_timed_calls(all, now_ms);
		end_streams_without_leader(all, now_ms);
	}
	advance_queue(all, &all->ready);
	advance_queue(all, &all->ready_large);
	if (all->ready != NULL || all->ready_large != NULL)
		api_wake(all->api, 0);
	else if (all->timed != NULL)
		api_wake(all->api, RETRY_MS);
}

struct calls *calls_new(struct api *a)
{
	return mem_dup(&(struct calls){.api = a}, sizeof(struct calls));
}

void calls_free(struct calls *all)
{
	if (all->replica != NULL)
		replica_lost_client(all->replica);
	if (all->leader != NULL) {
		all->api->refs++;
		client_close(all->leader, api_unref, all->api);
	}
	free(all);
}
