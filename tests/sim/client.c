/* Simulated clients. Each client has one request at a time. It sends the request again, with the
 * same sequence number, until it gets an answer or gives the request up. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/wire/codec.h"
#include "../../src/wire/frame.h"
#include "node.h"
#include "watch.h"

#define GIVE_UP_US 4000000u
/* how long a client waits for a lock before it asks the nodes about it again */
#define WAIT_US 5000000u

static void set_timer(struct sim *s, struct sim_client *c, uint64_t us)
{
	sim_post(s, us, SIM_TIMER, c->at)->number = ++c->timer;
}

static void pick_node(struct sim *s, struct sim_client *c)
{
	c->node = (unsigned)rng_below(&s->rng, s->plan.nodes);
}

static bool has_sequence_number(const struct fs_op *op)
{
	return fs_op_is_write(op->kind) && op->kind != FS_OP_SESSION_OPEN;
}

static void ask(struct sim *s, struct sim_client *c)
{
	struct wire_request r = {.id = c->request_id, .op = c->op};

	if (has_sequence_number(&c->op)) {
		r.session = c->session;
		r.seq = r.lowest = c->seq;
	}
	set_timer(s, c, s->plan.client_retry_us);
	for (unsigned copies = net_copies(s); copies > 0; copies--) {
		struct sim_event *e = sim_post(s, net_delay(s), SIM_REQUEST, c->node);
		struct buf frame = {0};
		struct rfs_err err;

		wire_put(&frame, FRAME_REQUEST, &r);
		e->client = c->at;
		e->bytes = frame.data;
		e->request =
		        wire_get(&(struct frame){FRAME_REQUEST, frame.data + FRAME_HEADER_BYTES,
		                                 (uint32_t)frame.len - FRAME_HEADER_BYTES},
		                 &err);
		rfs_check(e->request != NULL);
	}
}

static void begin(struct sim *s, struct sim_client *c, const struct fs_op *op)
{
	c->op = *op;
	c->busy = true;
	c->request_id++;
	c->seq += has_sequence_number(op);
	c->asked_us = s->now_us;
	c->committed = s->watch->n_committed;
	sim_trace(s, "client %u: request %llu: %s key %u", c->at, ull(c->request_id),
	          fs_op_name(op->kind), c->key);
	ask(s, c);
}

/* ---- what to do next ---- */

static struct fs_str key_name(struct sim_client *c)
{
	(void)snprintf(c->name, sizeof(c->name), "key%u", c->key);
	return fs_str_of(c->name);
}

/* Make a request that replaces a whole file. Sometimes add the condition that nobody has changed
 * the file since this client read or wrote it last. */
static struct fs_op put(struct sim *s, struct sim_client *c)
{
	uint64_t version = rng_permille(&s->rng, 400) ? c->known[c->key].version : 0;

	history_asked(s, c, version != 0 ? LINEAR_SWAP : LINEAR_REPLACE, s->next_value, 0);
	return (struct fs_op){.kind = FS_OP_PUT,
	                      .put = {.path = key_name(c), .data = c->bytes, .data_len = 8},
	                      .flags = version != 0 ? FS_F_IF_VERSION : 0,
	                      .version = version};
}

/* Make a request that appends numbers to a file, or replaces its contents. With `many`, the numbers
 * are too many for the file's inode record. If the client has locked the file, the request contains
 * the token of the lock. */
static struct fs_op write_numbers(struct sim *s, struct sim_client *c, bool many)
{
	bool append = !many || rng_permille(&s->rng, 800);
	struct fs_op op = {.kind = FS_OP_WRITE,
	                   .ino = c->inos[c->key],
	                   .flags = append ? FS_F_APPEND : FS_F_TRUNC,
	                   .write = {.data = c->bytes, .data_len = many ? sizeof(c->bytes) : 8}};

	for (unsigned i = 1; i < op.write.data_len / 8; i++)
		put_le64(c->bytes + (size_t)8 * i, linear_number(s->next_value, i));
	history_asked(s, c, append ? LINEAR_APPEND : LINEAR_REPLACE, s->next_value,
	              op.write.data_len / 8 - 1);
	if (c->token != 0 && c->locked_key == c->key) {
		op.flags |= FS_F_FENCED;
		op.lock_owner = c->at;
		op.lock_token = c->token;
	}
	return op;
}

/* Any node answers reads. */
static struct fs_op read(struct sim *s, struct sim_client *c)
{
	history_asked(s, c, LINEAR_READ, 0, 0);
	if (rng_permille(&s->rng, 500))
		pick_node(s, c);
	return (struct fs_op){
	        .kind = FS_OP_READ, .ino = c->inos[c->key], .range = {.size = FS_READ_BYTES_MAX}};
}

/* A client has one lock at a time. */
static struct fs_op lock_or_unlock(struct sim *s, struct sim_client *c)
{
	bool unlock = c->may_hold, waits = !unlock && rng_permille(&s->rng, 700);

	if (unlock)
		c->key = c->locked_key;
	c->locked_key = c->key;
	c->may_hold = true; /* an answer can set this to false */
	c->token = 0;
	return (struct fs_op){.kind = unlock ? FS_OP_UNLOCK : FS_OP_LOCK,
	                      .ino = c->inos[c->key],
	                      .flags = waits ? FS_F_LOCK_WAIT : 0,
	                      .lock_owner = c->at};
}

static void work(struct sim *s, struct sim_client *c)
{
	uint64_t kind = rng_below(&s->rng, 100);
	struct fs_op op;

	c->key = (unsigned)rng_below(&s->rng, SIM_KEYS);
	put_le64(c->bytes, ++s->next_value);
	if (kind < 12 || s->calm)
		op = lock_or_unlock(s, c);
	else if (kind < 35)
		op = put(s, c);
	else if (kind < 65)
		op = write_numbers(s, c, rng_below(&s->rng, 1000) < s->plan.large);
	else
		op = read(s, c);
	begin(s, c, &op);
}

static void go_on(struct sim *s, struct sim_client *c)
{
	if (c->phase == CLIENT_WORKING && s->calm && !c->may_hold)
		c->phase = CLIENT_DONE;
	if (c->phase == CLIENT_OPENING)
		begin(s, c,
		      &(struct fs_op){.kind = FS_OP_SESSION_OPEN,
		                      .timeout_ms = s->plan.session_ms});
	else if (c->phase == CLIENT_RESOLVING)
		begin(s, c,
		      &(struct fs_op){.kind = FS_OP_MKNOD,
		                      .create = {.parent = FS_ROOT_INO,
		                                 .name = key_name(c),
		                                 .mode = S_IFREG | 0644}});
	else if (c->phase == CLIENT_WORKING)
		work(s, c);
}

/* ---- answers ---- */

/* Handle the error that the client's session has ended. The client has lost its locks, and does not
 * know whether its last request was executed. */
static void lose_session(struct sim *s, struct sim_client *c)
{
	const uint64_t *faults = s->plan.weights;
	uint64_t silent_ms = (s->now_us - c->heard_us) / 1000;

	if (!s->expires && silent_ms + 1 < s->plan.session_ms &&
	    faults[FAULT_CLOCK_JUMP] + faults[FAULT_CLOCK_DRIFT] + faults[FAULT_PAUSE] == 0)
		sim_fail(s,
		         "client %u: its session has ended only %llu ms after a change of this "
		         "client",
		         c->at, ull(silent_ms));
	c->phase = CLIENT_OPENING;
	c->recorded = c->may_hold = false;
	c->token = 0;
}

/* Whether an error means that the request was certainly not executed, for example because of a full
 * disk or the lock of another client. */
static bool is_refusal(const struct sim_client *c, int err)
{
	bool locks = c->op.kind == FS_OP_LOCK || c->op.kind == FS_OP_LOCK_AWAIT;

	return err == -ENOSPC || (locks && (err == -EAGAIN || err == -ENOENT)) ||
	       (err == -ESTALE && (c->op.flags & FS_F_FENCED) != 0);
}

static void take_lock_answer(struct sim_client *c, const struct fs_result *r)
{
	if (r->err == -ESTALE)
		c->token = 0;
	if (c->op.kind != FS_OP_LOCK && c->op.kind != FS_OP_UNLOCK &&
	    c->op.kind != FS_OP_LOCK_AWAIT)
		return;
	c->token = r->err == 0 && c->op.kind != FS_OP_UNLOCK ? r->value : 0;
	c->may_hold = c->token != 0;
}

static void take_answer(struct sim *s, struct sim_client *c, const struct fs_result *r)
{
	take_lock_answer(c, r);
	if (is_refusal(c, r->err)) {
		history_forget(s, c);
		return;
	}
	if (r->err == 0 && !fs_op_is_write(c->op.kind) && r->index < c->committed)
		sim_fail(s,
		         "client %u: a read shows the state after entry %llu, but entry %llu was "
		         "committed before the request",
		         c->at, ull(r->index), ull(c->committed));
	if (r->err != 0 && (r->err != RFS_EPRECONDITION || (c->op.flags & FS_F_IF_VERSION) == 0))
		sim_fail(
		        s,
		        "client %u: the operation %s on key %u failed with the unexpected error %d",
		        c->at, fs_op_name(c->op.kind), c->key, r->err);
	history_answered(s, c, r);
	if (c->phase == CLIENT_OPENING) {
		c->session = r->value;
		c->phase = CLIENT_RESOLVING;
		c->key = 0;
	} else if (c->phase == CLIENT_RESOLVING) {
		c->inos[c->key] = r->attr.ino;
		if (++c->key == SIM_KEYS)
			c->phase = CLIENT_WORKING;
	}
}

static void take_reply(struct sim *s, struct sim_client *c, const struct wire_reply *r)
{
	int err = r->result.err;

	if (!c->busy || r->id != c->request_id)
		return;
	sim_trace(s, "client %u: request %llu is answered %d", c->at, ull(r->id), err);
	if (err == RFS_ENOTLEADER || err == RFS_EUNKNOWN || err == RFS_EBUSYLIMIT) {
		pick_node(s, c);
		if (r->leader_id != 0)
			c->node = (unsigned)r->leader_id - 1;
		set_timer(s, c, rng_between(&s->rng, 1000, 30000));
		return;
	}
	/* The answer to a change shows that a leader has received the change, which keeps the
	 * client's session alive. A read does not keep it alive. An answer after the timeout proves
	 * nothing: the leader may already have decided to end the session. That entry can be
	 * delayed, so a later change may still succeed. */
	if (err != RFS_ESESSION && fs_op_is_write(c->op.kind) &&
	    (c->phase == CLIENT_OPENING || s->now_us - c->heard_us < 1000 * s->plan.session_ms))
		c->heard_us = c->asked_us;
	/* this answer says that another client has the lock; a second answer follows when this
	 * client gets it */
	if (err == RFS_EWAITING) {
		c->op.kind = FS_OP_LOCK_AWAIT;
		c->op.lock_session = c->session;
		c->op.lock_token = r->result.value;
		c->elections = s->totals.elections;
		set_timer(s, c, WAIT_US);
		return;
	}
	c->busy = false;
	if (err == RFS_ESESSION)
		lose_session(s, c);
	else
		take_answer(s, c, &r->result);
	set_timer(s, c, rng_below(&s->rng, s->plan.client_think_us));
}

void client_reply(struct sim *s, struct sim_client *c, const struct wire_reply *reply)
{
	struct sim_event *e;

	if (reply->result.err == -ENOSPC && reply->id > c->refused_id)
		c->refused_id = reply->id;
	if (net_copies(s) == 0)
		return;
	e = sim_post(s, net_delay(s), SIM_REPLY, c->at);
	e->reply = mem_dup(reply, sizeof(*reply));
	e->reply->result.data = e->bytes = mem_dup(reply->result.data, reply->result.data_len);
}

/* ---- time ---- */

/* Whether the client waits for a lock, and the leader will certainly notify it: the run has no
 * faults and loses no messages, and the leader has not changed. */
static bool is_notified(const struct sim *s, const struct sim_client *c)
{
	return c->op.kind == FS_OP_LOCK_AWAIT && s->plan.fault_every_us + s->plan.drop == 0 &&
	       c->elections == s->totals.elections;
}

static void take_timer(struct sim *s, struct sim_client *c, uint64_t timer)
{
	if (timer != c->timer)
		return;
	/* Until the faults are over, a client gives up a request that gets no answer for too long,
	 * unless it waits for a lock. It never uses the request's sequence number again. */
	if (c->busy && c->phase == CLIENT_WORKING && !s->calm && c->op.kind != FS_OP_LOCK_AWAIT &&
	    s->now_us > c->asked_us + GIVE_UP_US)
		c->busy = c->recorded = false;
	if (!c->busy) {
		go_on(s, c);
		return;
	}
	if (is_notified(s, c)) {
		set_timer(s, c, WAIT_US);
		return;
	}
	if (rng_permille(&s->rng, 500))
		pick_node(s, c);
	ask(s, c);
}

void client_take(struct sim *s, const struct sim_event *e)
{
	struct sim_client *c = &s->clients[e->who];

	c->at = e->who;
	if (e->kind == SIM_REPLY)
		take_reply(s, c, e->reply);
	else
		take_timer(s, c, e->number);
}

bool clients_done(const struct sim *s)
{
	for (unsigned i = 0; i < s->plan.clients; i++)
		if (s->clients[i].phase != CLIENT_DONE)
			return false;
	return true;
}
