/* Runs calls: receives their requests, runs their functions in turn, and sends their answers. */
#include "call_priv.h"

#include <stdio.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "../../base/spares.h"
#include "../../client/client.h"

#define RETRY_MS           20u
#define SMALL_ANSWER_BYTES 512u /* most answers need only this one allocation */
/* After this time without a leader, streams end if their clients have asked for that. */
#define NO_LEADER_MS 3000u

/* ---- for methods ---- */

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

struct emitter *call_begin_answer(struct call *c, raft_index revision)
{
	(void)buf_reserve(&c->answer.text.bytes, SMALL_ANSWER_BYTES);
	emit_begin_answer(&c->answer.text);
	api_emit_header(c->api, &c->answer.text, revision);
	c->has_begun_answer = true;
	return &c->answer.text;
}

void call_answer_header(struct call *c)
{
	if (call_check_result(c))
		(void)call_begin_answer(c, c->result.index);
}

/* ---- the client ---- */

static size_t read_answer(void *call, char *out, size_t bytes_max)
{
	struct call *c = call;
	const size_t n = answer_read(&c->answer, out, bytes_max);

	if (c->answer.is_broken)
		exchange_abort(c->exchange);
	call_count_memory(c);
	return n;
}

static void free_answer(struct call *c)
{
	struct budget *budget = c->memory.account->budget;

	budget_set(budget, &c->memory, 0);
	if (budget->waiting != NULL || c->client->buffers.waiters != NULL)
		api_wake(c->api, 0);
	call_release_values(c);
	answer_free(&c->answer);
	buf_free(&c->steps);
	buf_free(&c->result_bytes);
}

static void send_answer(struct call *c)
{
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
	call_set_state(c, CALL_ENDED);
	call_move_to_queue(c, NULL);
	if (c->has_begun_answer)
		emit_end_answer(&c->answer.text);
	if (c->command == 0 && !c->is_stream)
		exchange_allow_repeat(c->exchange);
	if (c->error.code == API_DENIED)
		api_log_refusal(c->api, c->client, c->error.detail);
	if (c->error.code != API_OK)
		free_answer(c);
	else if (!c->is_stream)
		send_answer(c);
	exchange_end(c->exchange, c->error.code != API_OK ? &c->error : NULL);
	(void)exchange_receive(c->exchange, &(struct fs_str){0}); /* frees the request */
}

/* A stream takes no further request until its client has accepted the earlier answers. */
static void receive_request(struct calls *all, struct call *c)
{
	struct fs_str message;

	if (c->is_stream)
		call_move_to_queue(c, &all->streams);
	if (c->is_stream && !exchange_can_send(c->exchange))
		return;
	if (exchange_receive(c->exchange, &message)) {
		c->body = body_of(c->format, message.p, message.len, &c->error);
		call_set_state(c, c->is_local ? CALL_MUST_READ : CALL_RUNNABLE);
		if (c->is_local) {
			c->min_index = c->api->acknowledged;
			c->deadline_ms = api_now_ms(all->api) + c->timeout_ms;
		}
		call_move_to_queue(c, message.len > BUDGET_FREE_BYTES ? &all->ready_large
		                                                      : &all->ready);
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
		call_set_state(c, CALL_RECEIVING);
	} else if (body_has_more(&c->body)) {
		call_set_state(c, CALL_RUNNABLE);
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
	call_set_state(c, CALL_WAITING);
	c->then = next;
	c->deadline_ms = api_now_ms(c->api) + ms;
}

void call_sleep(struct call *c, call_fn next)
{
	(void)exchange_receive(c->exchange, &(struct fs_str){0});
	free_answer(c);
	call_set_state(c, CALL_ASLEEP);
	c->then = next;
}

bool call_begin_stream(struct call *c)
{
	c->is_stream = exchange_begin_stream(c->exchange);
	if (!c->is_stream)
		api_error_set(&c->error, API_UNAVAILABLE, "raftfs: this node has too many streams");
	return c->is_stream;
}

/* ---- from start to end ---- */

static void free_call(void *call)
{
	struct call *c = call;

	if (c->state == CALL_AT_LEADER)
		client_cancel(c->at_leader);
	call_set_state(c, CALL_ENDED);
	call_move_to_queue(c, NULL);
	free_answer(c);
	if (c->on_free != NULL)
		c->on_free(c);
	spares_free(c);
}

static void on_client_ready(void *call)
{
	struct call *c = call;

	if (c->state == CALL_RECEIVING)
		call_move_to_queue(c, &c->api->calls->ready);
	else if (c->state == CALL_ASLEEP)
		call_wake(c);
}

void call_start(struct exchange *x, call_fn method, enum call_kind kind, unsigned variant)
{
	static const struct exchange_handler handler = {on_client_ready, free_call};
	const struct exchange_head *head = exchange_head(x);
	const enum api_format format = head->is_grpc ? API_PROTOBUF : API_JSON;
	const bool is_stream = head->is_grpc && (kind == CALL_STREAM || kind == CALL_RENEWAL);
	struct call *c = mem_alloc(sizeof(*c));

	*c = (struct call){.api = head->api,
	                   .exchange = x,
	                   .format = format,
	                   .rights = head->client->rights,
	                   .variant = variant,
	                   .timeout_ms = CALL_TIMEOUT_MS,
	                   .state = is_stream ? CALL_RUNNABLE : CALL_RECEIVING,
	                   .is_stream = is_stream,
	                   .is_renewal = kind == CALL_RENEWAL,
	                   .is_local = kind == CALL_LOCAL,
	                   .then = method,
	                   .client = head->client,
	                   .memory = {.ctx = c, .account = &head->client->changes},
	                   .waiter.ctx = c,
	                   .answer.text.format = format};
	exchange_attach(x, &handler, c);
	call_move_to_queue(c, &c->api->calls->ready);
}

/* Run the next function, and start the operation that it requests. */
static void run_call(struct calls *all, struct call *c)
{
	c->state = CALL_ENDED; /* an operation changes this state */
	if (!c->is_local || call_check_result(c))
		c->then(c);
	body_release(&c->body);
	if (c->exchange == NULL) {
		free_call(c);
		return;
	}
	switch (c->state) {
	case CALL_RECEIVING:
	case CALL_RUNNABLE:
	case CALL_MUST_READ: call_move_to_queue(c, &all->ready); break;
	case CALL_WAITING: call_move_to_queue(c, &all->timed); break;
	case CALL_ASLEEP: call_move_to_queue(c, c->is_stream ? &all->streams : NULL); break;
	case CALL_ENDED: end_call(c); break;
	case CALL_AT_LEADER: api_wake(all->api, 0); break;
	case CALL_QUEUED:
	case CALL_READING: break;
	}
}

static void advance_call(struct calls *all, struct call *c)
{
	call_move_to_queue(c, c->state == CALL_MUST_READ ? &all->timed : NULL);
	if (c->state == CALL_RECEIVING)
		receive_request(all, c);
	else if (c->state == CALL_MUST_READ)
		call_try_read(c);
	else
		run_call(all, c);
}

/* ---- all calls ---- */

static void advance_queue(struct calls *all, struct call *const *queue)
{
	uint64_t end_ns;

	if (*queue == NULL)
		return;
	end_ns = api_now_ns(all->api) + API_SLICE_NS;
	do
		advance_call(all, *queue);
	while (*queue != NULL && api_now_ns(all->api) < end_ns);
}

static void give_turns(struct calls *all, struct budget *b)
{
	const uint64_t end_ns = b->waiting != NULL ? api_now_ns(all->api) + API_SLICE_NS : 0;
	struct call *c;

	while ((c = calls_take_turn(all, b)) != NULL) {
		if (c->state == CALL_RUNNABLE)
			advance_call(all, c);
		if (api_now_ns(all->api) >= end_ns) {
			api_wake(all->api, 0);
			return;
		}
	}
}

static void check_timed_calls(struct calls *all, uint64_t now_ms)
{
	const int err = api_knows_leader(all->api) ? RFS_EUNKNOWN : RFS_ENOQUORUM;
	struct call *c, *next;

	DL_FOREACH_SAFE (all->timed, c, next) {
		/* A wait for memory has no limit, unless the call also lacks a majority. */
		if (c->state == CALL_QUEUED && (c->is_confirmed || err != RFS_ENOQUORUM))
			continue;
		if (now_ms >= c->deadline_ms && c->state == CALL_WAITING)
			call_wake(c);
		else if (now_ms >= c->deadline_ms)
			call_set_result(c, &(struct fs_result){.err = err});
		else if (c->state == CALL_MUST_READ)
			call_move_to_queue(c, &all->ready);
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
	const uint64_t now_ms = api_now_ms(all->api);

	if (now_ms >= all->check_ms ||
	    (all->awaited != 0 && api_applied(all->api) >= all->awaited)) {
		all->awaited = 0;
		all->check_ms = now_ms + RETRY_MS;
		check_timed_calls(all, now_ms);
		end_streams_without_leader(all, now_ms);
	}
	advance_queue(all, &all->ready);
	advance_queue(all, &all->ready_large);
	give_turns(all, &all->api->buffers);
	give_turns(all, &all->api->medium_reads);
	give_turns(all, &all->api->large_reads);
	give_turns(all, &all->api->changes);
	if (all->ready != NULL || all->ready_large != NULL)
		api_wake(all->api, 0);
	else if (all->timed != NULL)
		api_wake(all->api, RETRY_MS);
}

static struct call *find_ready_renewal(struct call *from)
{
	while (from != NULL && !from->is_renewal)
		from = from->next;
	return from;
}

void calls_renew_leases(struct calls *all)
{
	const uint64_t end_ns = api_now_ns(all->api) + API_SLICE_NS;
	struct call *c;

	while (api_now_ns(all->api) < end_ns && (c = find_ready_renewal(all->ready)) != NULL)
		advance_call(all, c);
}

struct calls *calls_new(struct api *a)
{
	/* An image in the history names a command only by its number, so nodes must not count alike. */
	const struct calls all = {.api = a, .last_command = (uint32_t)api_random(a)};

	return mem_dup(&all, sizeof(all));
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
