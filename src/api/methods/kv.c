/* The methods that read and change keys. */
#include <errno.h>
#include "../../base/log.h"
#include "../codec/kv_request.h"
#include "methods.h"
#include "watch.h"

#define EMPTY_CHANGE_TIMEOUT_MS 1000u
#define APPLY_POLL_MS           20u

static void answer_result(struct call *c)
{
	const struct fs_result *r = &c->result;

	if (r->err == -ERANGE && c->serializable) { /* another node may have that revision */
		c->serializable = false;
		call_read(c, answer_result);
		return;
	}
	if (!call_check_result(c))
		return;
	(void)call_begin_answer(c, r->index);
	if (!answer_add_result(&c->answer, reader_of(c->steps.data, c->steps.len),
	                       reader_of(r->data, r->data_len), r->index))
		api_error_set(&c->error, API_UNKNOWN,
		              "raftfs: the request was executed at revision %llu, but its "
		              "answer was lost; the request must not be repeated",
		              ull(r->index));
}

/* The leader's reply lacks a large result. This node computes the result when it applies the change. */
static void answer_change(struct call *c)
{
	const bool lacks_data = c->result.err == 0 && c->result.data_len == 0;

	if (lacks_data && api_applied(c->api) < c->result.index && c->timeout_ms > APPLY_POLL_MS) {
		c->timeout_ms -= APPLY_POLL_MS;
		call_wait(c, APPLY_POLL_MS, answer_change);
		return;
	}
	/* If the reply has a large result, this frees the node's second copy of it. */
	if (lacks_data || c->result.data_len > STORE_REPLY_DATA_MAX)
		call_take_kept_result(c);
	call_note_result_size(c);
	answer_result(c);
}

static void begin_change(struct call *c);

static bool names_revision(const struct call *c)
{
	struct reader steps = reader_of(c->steps.data, c->steps.len);
	struct etcd_step step;

	while (etcd_step_next(&steps, &step))
		if (step.kind == ETCD_RANGE && step.revision > 0)
			return true;
	return false;
}

/* -EROFS: the keys have changed since the attempt as a change, and the comparisons now choose another branch. */
static void answer_change_as_read(struct call *c)
{
	if (c->result.err == -EROFS)
		call_wait_for_memory(c, begin_change);
	else
		answer_result(c);
}

/* A change that fails has changed nothing, so it can run again. Only a read can return an old revision. That is
 * enough if the changes of the transaction are all in branches that it does not execute. */
static void answer_or_repeat_change(struct call *c)
{
	if (c->result.err == -EMSGSIZE && call_wait_for_more_memory(c, begin_change))
		return;
	if (c->result.err == -ESTALE && names_revision(c))
		call_read(c, answer_change_as_read);
	else
		answer_change(c);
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

static void begin_change(struct call *c)
{
	call_change(c, FS_F_ANY_KEY, answer_or_repeat_change);
}

static bool returns_values(const struct call *c)
{
	struct reader steps = reader_of(c->steps.data, c->steps.len);
	struct etcd_step step;

	while (etcd_step_next(&steps, &step))
		if (step.kind == ETCD_RANGE || step.prev_kv)
			return true;
	return false;
}

void method_keys(struct call *c)
{
	const enum etcd_step_kind kind = c->variant;
	const enum etcd_dialect dialect = c->format == API_PROTOBUF ? ETCD_EXACT : ETCD_LOOSE;
	const enum kv_access access = kv_request_parse(&c->body, kind, dialect, &c->steps);

	if (access == KV_CHANGE && c->error.code == API_OK && returns_values(c)) {
		call_wait_for_memory(c, begin_change);
	} else if (access == KV_CHANGE) {
		begin_change(c);
	} else {
		c->serializable = access == KV_SERIALIZABLE;
		call_read(c, kind == ETCD_RANGE ? answer_range : answer_result);
	}
}

void method_compact(struct call *c)
{
	const int64_t revision = body_number(body_next(&c->body), 1, "revision");
	const struct fs_op op = {FS_OP_ETCD_COMPACT, .etcd.revision = (uint64_t)revision};

	if (revision < 0)
		api_error_translate(&c->error, -ESTALE);
	call_leader(c, &op, call_answer_header);
}
