/* The methods that read and change keys. */
#include "../base/log.h"
#include "kv_request.h"
#include "methods.h"
#include "new_keys.h"
#include "watch.h"

#define EMPTY_CHANGE_TIMEOUT_MS 1000u

static void answer_result(struct call *c)
{
	const struct fs_result *r = &c->result;

	if (!call_check_result(c))
		return;
	(void)call_begin_answer(c, r->index);
	if (!answer_add_result(&c->answer, reader_of(c->steps.data, c->steps.len),
	                       reader_of(r->data, r->data_len), r->index))
		api_error_set(&c->error, API_UNKNOWN,
		              "raftfs: the request was executed at revision %llu, but its large "
		              "answer was lost together with the connection to the leader",
		              ull(r->index));
	emit_end_answer(&c->answer.text);
}

static void send_change(struct call *c, call_fn next)
{
	struct fs_op op = {FS_OP_ETCD_CHANGE, .etcd = {c->steps.data, (uint32_t)c->steps.len}};

	op.flags = call_dialect(c) != ETCD_PATHS ? FS_F_ANY_KEY : 0;
	new_keys_set_modes(&op, c->api->opts.config, c->format == API_PROTOBUF);
	call_leader(c, &op, next);
}

static void read_again(struct call *c)
{
	c->timeout_ms = CALL_TIMEOUT_MS;
	call_read(c, answer_result);
}

static bool can_watch_result(const struct call *c)
{
	struct reader steps = reader_of(c->steps.data, c->steps.len);
	struct etcd_step step;

	return !etcd_step_next(&steps, &step) || step.revision > 0 ||
	       watch_can_start_at(watch_source_for(api_store(c->api), c->rights.caller),
	                          &step.range, c->result.index);
}

/* A watch must be able to start at the revision of a range. If this node lacks the events of that
 * revision, for example after a snapshot, an empty change creates a revision without events. */
static void answer_range(struct call *c)
{
	if (c->result.err != 0 || can_watch_result(c) || !api_knows_leader(c->api)) {
		answer_result(c);
		return;
	}
	c->timeout_ms = EMPTY_CHANGE_TIMEOUT_MS;
	call_new_revision(c, read_again);
}

static void execute_request(struct call *c, enum etcd_step_kind kind, call_fn next)
{
	enum kv_access access = kv_request_parse(&c->body, kind, call_dialect(c), &c->steps);

	if (access == KV_CHANGE) {
		send_change(c, next);
	} else {
		c->serializable = access == KV_SERIALIZABLE;
		call_read(c, next);
	}
}

void method_range(struct call *c)
{
	execute_request(c, ETCD_RANGE, answer_range);
}

void method_put(struct call *c)
{
	execute_request(c, ETCD_PUT, answer_result);
}

void method_delete_range(struct call *c)
{
	execute_request(c, ETCD_DELETE, answer_result);
}

void method_txn(struct call *c)
{
	execute_request(c, ETCD_TXN, answer_result);
}
