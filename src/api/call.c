/* Runs calls, and executes their operations.
 *
 * The size of a read's result is not known in advance. So each read first runs with a small limit.
 * The reads that exceed it run again, one at a time, and only while the budget has room. */
#include "call.h"

#include <errno.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../client/uv/client_uv.h"
#include "../model/op_table.h"
#include "conn.h"

#define RETRY_MS          20u
#define SMALL_READ_BYTES  (256u << 10)
#define ANSWERS_BYTES_MAX (128u << 20) /* all answers together */

struct calls {
	struct api *api;
	struct call *by_id; /* the calls that have not ended, oldest first */
	uint64_t last_id;
	/* The clients for the local replica and for the leader are created at their first use. */
	struct replica_client *replica;
	struct client *leader;
	/* The latest change through this node's API. Serializable reads include it. */
	raft_index changed;
	uint64_t large_read_id, large_read_deadline_ms; /* deadline 0: no large read runs */
};

/* ---- results ---- */

void call_count_memory(struct call *c)
{
	budget_set(&c->api->answers, &c->memory, c->result_bytes.len + c->answer.text.bytes.len);
}

static void set_result(struct call *c, const struct fs_result *result)
{
	buf_free(&c->result_bytes);
	buf_put(&c->result_bytes, result->data, result->data_len);
	c->result = *result;
	c->result.data = c->result_bytes.data;
	c->state = CALL_RUNNABLE;
	call_count_memory(c);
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
	c->state = CALL_AT_LEADER;
	c->next = next;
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
	c->state = CALL_MUST_READ;
	c->next = next;
	c->deadline_ms = clock_mono_ms() + c->timeout_ms;
	c->min_index = c->serializable ? c->api->calls->changed : 0;
}

static bool may_send_read(struct calls *all, const struct call *c, uint64_t now_ms)
{
	/* Without a leader, the node would wait for min_index in vain. */
	if (now_ms < c->retry_ms ||
	    (api_applied(all->api) < c->min_index && api_knows_leader(all->api)))
		return false;
	return !c->is_large ||
	       (now_ms >= all->large_read_deadline_ms && budget_make_room(&all->api->answers));
}

static void send_read(struct calls *all, struct call *c)
{
	struct replica *r = all->api->opts.replica;
	const struct wire_request request = {
	        .id = c->id,
	        .local = c->serializable,
	        .in_process = true,
	        .origin.caller = c->rights.caller,
	        .op.kind = FS_OP_ETCD_READ,
	        .op.etcd = {.steps = c->steps.data,
	                    .steps_len = (uint32_t)c->steps.len,
	                    .bytes_max = c->is_large ? ETCD_READ_BYTES_MAX : SMALL_READ_BYTES},
	};

	if (all->replica == NULL)
		all->replica = replica_add_client(r, all->api, FS_RIGHT_NODE, 0, "etcd's API");
	if (c->is_large) {
		all->large_read_id = c->id;
		all->large_read_deadline_ms = clock_mono_ms() + CALL_TIMEOUT_MS;
	}
	c->state = CALL_READING;
	replica_set_time(r, clock_mono_ns(), clock_real_ns());
	(void)replica_receive_request(
	        all->replica, &(struct wire_message){.type = FRAME_REQUEST, .request = &request},
	        NULL);
	api_wake(all->api, 0);
}

void calls_take_reply(struct calls *all, const struct wire_reply *reply)
{
	int err = reply->result.err;
	struct call *c;

	api_wake(all->api, 0);
	if (reply->id == all->large_read_id)
		all->large_read_deadline_ms = 0;
	HASH_FIND(hh, all->by_id, &reply->id, sizeof(reply->id), c);
	if (c == NULL || c->state != CALL_READING)
		return;
	c->state = CALL_MUST_READ;
	if (err == RFS_ENOTLEADER || err == RFS_EBUSYLIMIT)
		c->retry_ms = clock_mono_ms() + RETRY_MS;
	else if (err == -EMSGSIZE && !c->is_large)
		c->is_large = true;
	else
		set_result(c, &reply->result);
}

static void advance_read(struct calls *all, struct call *c)
{
	uint64_t now_ms = clock_mono_ms();

	if (now_ms >= c->deadline_ms) {
		int err = api_knows_leader(all->api) ? RFS_EUNKNOWN : RFS_ENOQUORUM;

		set_result(c, &(struct fs_result){.err = err});
	} else if (c->state == CALL_MUST_READ && may_send_read(all, c, now_ms)) {
		send_read(all, c);
	}
}

/* ---- from start to end ---- */

static void evict_call(void *call)
{
	struct call *c = call;

	api_conn_close(api_conns_find(c->api->conns, c->conn_id));
}

void call_init(struct call *c, struct api *a, uint64_t conn_id)
{
	*c = (struct call){.api = a,
	                   .conn_id = conn_id,
	                   .timeout_ms = CALL_TIMEOUT_MS,
	                   .http_status = MHD_HTTP_OK,
	                   .memory = {.evict = evict_call, .ctx = c}};
}

void call_start(struct call *c, call_fn method, void (*ended)(void *ctx), void *ctx)
{
	struct calls *all = c->api->calls;

	c->id = ++all->last_id;
	c->answer.text.format = c->format;
	c->body = body_of(c->format, c->request.data, c->request.len, &c->error);
	c->next = method;
	c->ended = ended;
	c->ctx = ctx;
	HASH_ADD(hh, all->by_id, id, sizeof(c->id), c);
	api_wake(c->api, 0);
}

static void end_call(struct calls *all, struct call *c)
{
	rfs_check(all->by_id != NULL);
	HASH_DEL(all->by_id, c);
	buf_free(&c->steps);
	if (c->error.code == API_DENIED)
		api_conn_log_refusal(api_conns_find(all->api->conns, c->conn_id), c->error.detail);
	c->ended(c->ctx);
}

static void cancel_call(struct calls *all, struct call *c)
{
	if (c->state == CALL_AT_LEADER)
		client_cancel(c->at_leader);
	api_error_translate(&c->error, RFS_ESHUTDOWN);
	end_call(all, c);
}

/* A call runs only here, and only while its connection exists. So it never runs without the rights
 * of that connection. */
static void advance_call(struct calls *all, struct call *c)
{
	struct api_conn *conn = api_conns_find(all->api->conns, c->conn_id);

	if (conn == NULL) {
		cancel_call(all, c);
		return;
	}
	c->rights = api_conn_rights(conn);
	if (c->state == CALL_RUNNABLE) {
		c->state = CALL_ENDED; /* c->next() changes this state if it begins an operation */
		c->next(c);
		body_release(&c->body);
		api_wake(all->api, 0);
	}
	if (c->state == CALL_MUST_READ || c->state == CALL_READING)
		advance_read(all, c);
	else if (c->state == CALL_ENDED)
		end_call(all, c);
}

void call_free(struct call *c)
{
	budget_set(&c->api->answers, &c->memory, 0);
	answer_free(&c->answer);
	buf_free(&c->result_bytes);
}

/* ---- all calls ---- */

static void advance_calls(struct calls *all, bool with_large_body)
{
	uint64_t end_ns = clock_mono_ns() + API_SLICE_NS;
	struct call *c, *next;

	HASH_ITER (hh, all->by_id, c, next) {
		if ((c->request.len > BUDGET_FREE_BYTES) != with_large_body)
			continue;
		advance_call(all, c);
		if (clock_mono_ns() >= end_ns)
			break;
	}
	api_wake(all->api, next != NULL ? 0 : RETRY_MS);
}

/* Parsing a large body is slow. Small requests get their own time, so they do not wait for it. */
void calls_work(struct calls *all)
{
	if (all->by_id == NULL)
		return;
	advance_calls(all, false);
	advance_calls(all, true);
}

struct calls *calls_new(struct api *a)
{
	return mem_dup(&(struct calls){.api = a}, sizeof(struct calls));
}

void calls_free(struct calls *all)
{
	struct call *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		cancel_call(all, c);
	if (all->replica != NULL)
		replica_lost_client(all->replica);
	if (all->leader != NULL) {
		all->api->refs++;
		client_close(all->leader, api_unref, all->api);
	}
	free(all);
}
