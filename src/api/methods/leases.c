/* The methods for etcd's leases. The leader executes them, because it measures the leases' time. */
#include <errno.h>
#include <sys/param.h>
#include "methods.h"

#define TTL_S_MIN 2 /* as in etcd; a shorter lease could end during an election */
/* A client that needs a leader can try another node, and must do so before its lease ends. */
#define RENEWAL_TIMEOUT_MS 3000u

/* Parse the next message, and set c->lease_id from its field `id_number`. */
static struct body_message parse_lease_request(struct call *c, uint32_t id_number)
{
	const struct body_message m = body_next(&c->body);

	c->lease_id = (uint64_t)body_number(m, id_number, "ID");
	return m;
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
	struct emitter *e;

	if (c->result.err == -EEXIST)
		api_error_set(&c->error, API_PRECONDITION, "etcdserver: lease already exists");
	if (!call_check_result(c))
		return;
	e = call_begin_answer(c, c->result.index);
	emit_number(e, 2, "ID", c->lease_id);
	emit_number(e, 3, "TTL", c->lease_ttl_s);
}

void method_grant(struct call *c)
{
	int64_t ttl_s = body_number(parse_lease_request(c, 2), 1, "TTL");

	c->lease_ttl_s = (uint64_t)MAX(ttl_s, TTL_S_MIN);
	if (c->lease_ttl_s > ETCD_TTL_S_MAX)
		api_error_set(&c->error, API_OUT_OF_RANGE, "etcdserver: too large lease TTL");
	while (c->lease_id == 0)
		c->lease_id = api_random(c->api) % ETCD_SESSION_LEASES;
	send_lease_op(c, FS_OP_ETCD_GRANT, 0, answer_grant);
}

void method_revoke(struct call *c)
{
	(void)parse_lease_request(c, 1);
	send_lease_op(c, FS_OP_ETCD_REVOKE, 0, call_answer_header);
}

/* ---- keepalive ---- */

static void renew_lease(struct call *c);

/* For a lease that does not exist, the answer has no TTL. */
static void answer_keep_alive(struct call *c)
{
	struct reader r = reader_of(c->result.data, c->result.data_len);
	struct emitter *e = &c->answer.text;

	if (c->result.err != -ESRCH && !call_check_result(c))
		return;
	emit_begin_streamed(e);
	api_emit_header(c->api, e, c->result.index);
	emit_number(e, 2, "ID", c->lease_id);
	emit_number(e, 3, "TTL", reader_u64(&r) / 1000);
	emit_end_streamed(e);
	call_receive(c, renew_lease);
}

static void renew_lease(struct call *c)
{
	(void)parse_lease_request(c, 1);
	if (c->error.code != API_OK && c->format == API_JSON)
		c->error.code = API_UNKNOWN; /* etcd's code for a bad message in a stream of JSON */
	send_lease_op(c, FS_OP_ETCD_KEEP_ALIVE, 0, answer_keep_alive);
}

/* The client sends any number of requests, and receives one answer for each. */
void method_keep_alive(struct call *c)
{
	if (exchange_head(c->exchange)->needs_leader)
		c->timeout_ms = RENEWAL_TIMEOUT_MS;
	if (c->format == API_PROTOBUF && !exchange_begin_stream(c->exchange))
		api_error_set(&c->error, API_EXHAUSTED, "raftfs: this node has too many streams");
	else
		call_receive(c, renew_lease);
}

/* ---- timetolive and leases ---- */

static void answer_time_to_live(struct call *c)
{
	struct reader r = reader_of(c->result.data, c->result.data_len);
	bool exists = c->result.err != -ESRCH;
	struct etcd_key key;
	struct emitter *e;

	if (exists && !call_check_result(c))
		return;
	e = call_begin_answer(c, c->result.index);
	emit_number(e, 2, "ID", c->lease_id);
	/* Subtract 1 ms and round down, so a new lease of 60 s reports 59 s left. */
	emit_number(e, 3, "TTL", exists ? (MAX(c->result.value, 1) - 1) / 1000 : (uint64_t)-1);
	emit_number(e, 4, "grantedTTL", reader_u64(&r) / 1000);
	if (reader_left(&r) > 0) {
		emit_begin_list(e, "keys");
		while (etcd_key_next(&r, &key))
			emit_bytes(e, 5, NULL, key.path);
		emit_end_list(e);
	}
}

void method_time_to_live(struct call *c)
{
	bool with_keys = body_flag(parse_lease_request(c, 1), 2, "keys");

	send_lease_op(c, FS_OP_ETCD_LEASE, with_keys ? FS_F_NAMES : 0, answer_time_to_live);
}

static void answer_leases(struct call *c)
{
	struct reader ids = reader_of(c->result.data, c->result.data_len);
	struct emitter *e;

	if (!call_check_result(c))
		return;
	e = call_begin_answer(c, c->result.index);
	if (reader_left(&ids) > 0) {
		emit_begin_list(e, "leases");
		while (reader_left(&ids) >= sizeof(uint64_t)) {
			const size_t lease = emit_begin(e, 2, NULL);

			emit_number(e, 1, "ID", reader_u64(&ids));
			emit_end(e, lease);
		}
		emit_end_list(e);
	}
}

/* List all leases. As in etcd, the list begins with the lease that expires next. */
void method_leases(struct call *c)
{
	(void)body_next(&c->body);
	send_lease_op(c, FS_OP_ETCD_LEASES, 0, answer_leases);
}
