/* The methods for etcd's leases. The leader executes them, because it measures the leases' time. */
#include <errno.h>
#include <sys/param.h>
#include "methods.h"

#define TTL_S_MIN 2 /* as in etcd; a shorter lease could end during an election */

/* Parse the next message, and set c->lease_id. */
static const json_t *parse_lease_request(struct call *c)
{
	const json_t *json = body_next(&c->body);

	c->lease_id = (uint64_t)body_number(&c->body, json, "ID");
	return json;
}

static void send_lease_op(struct call *c, enum fs_op_kind kind, uint32_t flags, call_fn next)
{
	const struct fs_op op = {.kind = kind,
	                         .flags = flags,
	                         .lease = {.id = c->lease_id, .ttl_s = c->lease_ttl_s}};

	call_leader(c, &op, next);
}

/* ---- grant and revoke ---- */

static void answer_grant(struct call *c)
{
	struct buf *b;

	if (c->result.err == -EEXIST)
		api_error_set(&c->error, API_PRECONDITION, "etcdserver: lease already exists");
	if (!call_check_result(c))
		return;
	b = call_begin_answer(c, c->result.index);
	emit_number(b, "ID", c->lease_id);
	emit_number(b, "TTL", c->lease_ttl_s);
	emit_end(b, "}");
}

void method_grant(struct call *c)
{
	int64_t ttl_s = body_number(&c->body, parse_lease_request(c), "TTL");

	c->lease_ttl_s = (uint64_t)MAX(ttl_s, TTL_S_MIN);
	if (c->lease_ttl_s > ETCD_TTL_S_MAX)
		api_error_set(&c->error, API_OUT_OF_RANGE, "etcdserver: too large lease TTL");
	while (c->lease_id == 0)
		c->lease_id = clock_random_u64() % ETCD_SESSION_LEASES;
	send_lease_op(c, FS_OP_ETCD_GRANT, 0, answer_grant);
}

static void answer_revoke(struct call *c)
{
	if (call_check_result(c))
		emit_end(call_begin_answer(c, c->result.index), "}");
}

void method_revoke(struct call *c)
{
	(void)parse_lease_request(c);
	send_lease_op(c, FS_OP_ETCD_REVOKE, 0, answer_revoke);
}

/* ---- keepalive ---- */

/* For a lease that does not exist, the answer has no TTL. */
static void answer_keep_alive(struct call *c)
{
	struct reader r = reader_of(c->result.data, c->result.data_len);
	struct buf *b = &c->answer.text;

	if (c->result.err != -ESRCH && !call_check_result(c))
		return;
	emit_raw(b, NULL, "{\"result\":{");
	api_emit_header(c->api, b, c->result.index);
	emit_number(b, "ID", c->lease_id);
	emit_number(b, "TTL", reader_u64(&r) / 1000);
	emit_end(b, "}}\n");
	method_keep_alive(c);
}

/* The body may contain several requests. The answer has one line for each. */
void method_keep_alive(struct call *c)
{
	if (!body_has_more(&c->body))
		return;
	(void)parse_lease_request(c);
	if (c->error.code != API_OK)
		c->error.code = API_UNKNOWN; /* etcd's code for a bad message in a stream */
	send_lease_op(c, FS_OP_ETCD_KEEP_ALIVE, 0, answer_keep_alive);
}

/* ---- timetolive and leases ---- */

static void answer_time_to_live(struct call *c)
{
	struct reader r = reader_of(c->result.data, c->result.data_len);
	bool exists = c->result.err != -ESRCH;
	struct etcd_key key;
	struct buf *b;

	if (exists && !call_check_result(c))
		return;
	b = call_begin_answer(c, c->result.index);
	emit_number(b, "ID", c->lease_id);
	/* Subtract 1 ms and round down, so a new lease of 60 s reports 59 s left. */
	emit_number(b, "TTL", exists ? (MAX(c->result.value, 1) - 1) / 1000 : (uint64_t)-1);
	emit_number(b, "grantedTTL", reader_u64(&r) / 1000);
	if (reader_left(&r) > 0) {
		emit_raw(b, "keys", "[");
		while (etcd_key_next(&r, &key))
			emit_bytes(b, NULL, key.path);
		emit_end(b, "]");
	}
	emit_end(b, "}");
}

void method_time_to_live(struct call *c)
{
	bool with_keys = body_flag(&c->body, parse_lease_request(c), "keys");

	send_lease_op(c, FS_OP_ETCD_LEASE, with_keys ? FS_F_NAMES : 0, answer_time_to_live);
}

static void answer_leases(struct call *c)
{
	struct reader ids = reader_of(c->result.data, c->result.data_len);
	struct buf *b;

	if (!call_check_result(c))
		return;
	b = call_begin_answer(c, c->result.index);
	if (reader_left(&ids) > 0) {
		emit_raw(b, "leases", "[");
		while (reader_left(&ids) >= sizeof(uint64_t)) {
			emit_raw(b, NULL, "{");
			emit_number(b, "ID", reader_u64(&ids));
			emit_end(b, "}");
		}
		emit_end(b, "]");
	}
	emit_end(b, "}");
}

void method_leases(struct call *c)
{
	(void)body_next(&c->body);
	send_lease_op(c, FS_OP_ETCD_LEASES, 0, answer_leases);
}
