/* Executes the operations of calls: reads in this node's replica, and the others in the leader.
 *
 * The size of a read's result is not known in advance. So each read first runs with a small limit.
 * The reads that exceed it run again, one at a time, and only while the budget has room. The
 * result of such a read lacks most values: the answer gets them from the replica while it is sent. */
#include "call_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../client/uv/client_uv.h"
#include "../../model/op_codec.h"
#include "../../model/op_table.h"

#define SMALL_READ_BYTES  (256u << 10)
#define LARGE_READ_MS     60000u /* a large read may take this long, and wait this long for others */
#define READER_BYTES      (2u << 20) /* what the budget counts for the reader of deferred values */
#define ANSWERS_BYTES_MAX (128u << 20) /* all answers together */

/* ---- results ---- */

void call_count_memory(struct call *c)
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
	call_make_runnable(c);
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
	c->then = next;
	c->at_leader = client_submit(all->leader, op, c->timeout_ms, on_leader_result, c);
	client_act_for(c->at_leader, c->rights.caller, c->rights.author);
	if (c->command == 0)
		c->command = all->last_command = all->last_command % UINT32_MAX + 1;
	if (fs_op_is_write(op->kind))
		client_set_source(c->at_leader,
		                  &(struct change_source){c->rights.job, .command = c->command});
}

static void send_held_op(struct call *c)
{
	struct fs_op *op = c->held_op;

	c->held_op = NULL;
	if (c->result.err == 0 && !fs_op_fits(op, client_protocol_version(c->api->calls->leader)))
		c->result = (struct fs_result){.err = -EOPNOTSUPP, .index = c->result.index};
	if (c->result.err == 0)
		send_to_leader(c, op, c->after_held_op);
	else
		c->after_held_op(c);
	free(op);
}

/* The leader sees only the role of this node, so the client's role is checked here. */
void call_leader(struct call *c, const struct fs_op *op, call_fn next)
{
	if (c->rights.is_reader && fs_op_right(op->kind) > FS_RIGHT_READ)
		api_error_deny(&c->error,
		               "the certificate has the role 'reader', which allows no changes");
	if (fs_op_fits(op, store_version(api_store(c->api)))) {
		send_to_leader(c, op, next);
		return;
	}
	/* An older leader cannot even decode `op`. But this node may only lag behind, so it learns the
	 * version from the reply to an empty change. */
	c->held_op = fs_op_dup(op);
	c->after_held_op = next;
	call_new_revision(c, send_held_op);
}

void call_take_kept_result(struct call *c)
{
	buf_free(&c->result_bytes);
	if (!replica_take_result(c->api->opts.replica, c->result.index, &c->result_bytes))
		return;
	c->result.data = c->result_bytes.data;
	c->result.data_len = (uint32_t)c->result_bytes.len;
	call_count_memory(c);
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
	call_release_values(c);
	call_set_state(c, CALL_MUST_READ);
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
	        .op.flags = call_may_read_any_key(c) ? FS_F_ANY_KEY : 0,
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
	call_set_state(c, CALL_READING);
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
		call_set_state(c, CALL_MUST_READ);
	} else if (err == -EMSGSIZE && !c->is_large) {
		c->is_large = true;
		c->deadline_ms = clock_mono_ms() + LARGE_READ_MS;
		call_set_state(c, CALL_MUST_READ);
		call_move_to_queue(c, &all->ready);
		api_wake(all->api, 0);
	} else {
		call_set_result(c, &reply->result);
	}
}

void call_try_read(struct call *c)
{
	struct calls *all = c->api->calls;

	if (may_send_read(all, c))
		send_read(all, c);
}
