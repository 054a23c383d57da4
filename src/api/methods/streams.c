/* Serves the streams that have work, in turns. */
#include "streams.h"

#include <stdlib.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "methods.h"
#include "stream.h"

#define NO_LEADER_MS 5000u /* a node is cut off after this + 2 election timeouts without a leader */
#define CHECK_MS     250u  /* how often to look for streams that are due */
#define RETRY_MS     20u   /* the same while a stream waits for memory */

struct entry {
	struct streams *all;
	struct stream *stream;
	struct entry *prev, *next;
	struct entry *ready_prev, *ready_next; /* ready_prev NULL: it is not ready */
};

struct streams {
	struct stream_context ctx;
	struct entry *list;
	struct entry *ready; /* in the order in which they are served */
	uint64_t check_ms;
	uint64_t leader_seen_ms; /* when this node last knew a leader */
};

/* ---- the ready streams ---- */

static void make_ready(struct entry *e)
{
	if (e->ready_prev == NULL)
		DL_APPEND2(e->all->ready, e, ready_prev, ready_next);
}

static void leave_ready(struct entry *e)
{
	if (e->ready_prev != NULL)
		DL_DELETE2(e->all->ready, e, ready_prev, ready_next);
	e->ready_prev = NULL;
}

static void on_client_ready(void *entry)
{
	struct entry *e = entry;

	make_ready(e);
	api_wake(e->all->ctx.api, 0);
}

static void on_client_closed(void *entry)
{
	struct entry *e = entry;

	leave_ready(e);
	DL_DELETE(e->all->list, e);
	stream_free(e->stream);
	free(e);
}

void method_watch(struct call *c)
{
	static const struct exchange_handler handler = {on_client_ready, on_client_closed};
	struct streams *all = c->api->streams;
	struct exchange *x = call_hand_over(c);
	struct entry *e = mem_alloc(sizeof(*e));

	store_history_enlarge(api_store(c->api));
	if (all->list == NULL) {
		all->leader_seen_ms = clock_mono_ms();
		all->ctx.applied = api_applied(c->api);
	}
	*e = (struct entry){all, .stream = stream_new(&all->ctx, x)};
	DL_APPEND(all->list, e);
	exchange_attach(x, &handler, e);
	if (c->format == API_JSON)
		stream_add_body(e->stream, &c->body);
	all->check_ms = 0; /* a leader may have appeared since the last check */
	make_ready(e);
}

/* ---- turns ---- */

static void examine_new_entries(struct streams *all)
{
	struct store *store = api_store(all->ctx.api);
	struct watch_changes changes;
	struct entry *e;

	store_history_enlarge(store); /* a snapshot replaces the store */
	watch_collect_changes(&changes, store, all->ctx.applied + 1);
	all->ctx.applied = api_applied(all->ctx.api);
	DL_FOREACH (all->list, e)
		if (stream_examine(e->stream, &changes))
			make_ready(e);
}

static void find_due_streams(struct streams *all)
{
	struct stream_context *ctx = &all->ctx;
	struct entry *e;

	if (api_knows_leader(ctx->api))
		all->leader_seen_ms = ctx->now_ms;
	ctx->is_cut_off = ctx->now_ms - all->leader_seen_ms >
	                  NO_LEADER_MS + 2ull * ctx->api->opts.config->election_max_ms;
	all->check_ms = ctx->now_ms + CHECK_MS;
	DL_FOREACH (all->list, e)
		if (stream_is_due(e->stream))
			make_ready(e);
}

static void serve_ready_streams(struct streams *all)
{
	struct stream_context *ctx = &all->ctx;

	ctx->end_ns = clock_mono_ns() + API_SLICE_NS;
	do {
		struct entry *e = all->ready;

		leave_ready(e);
		switch (stream_serve(e->stream)) {
		case STREAM_OUT_OF_TIME: make_ready(e); break;
		case STREAM_OUT_OF_MEMORY:
			all->check_ms = MIN(all->check_ms, ctx->now_ms + RETRY_MS);
			break;
		case STREAM_IDLE: break;
		}
	} while (all->ready != NULL && clock_mono_ns() < ctx->end_ns);
}

void streams_work(struct streams *all)
{
	struct stream_context *ctx = &all->ctx;

	if (all->list == NULL)
		return;
	ctx->now_ms = clock_mono_ms();
	if (ctx->applied != api_applied(ctx->api))
		examine_new_entries(all);
	if (ctx->now_ms >= all->check_ms)
		find_due_streams(all);
	if (all->ready != NULL)
		serve_ready_streams(all);
	barrier_work(&ctx->barrier, ctx->now_ms);
	api_wake(ctx->api,
	         all->ready != NULL ? 0 : all->check_ms - MIN(all->check_ms, ctx->now_ms));
}

bool streams_take_reply(struct streams *all, const struct wire_reply *reply)
{
	if (!barrier_take_reply(&all->ctx.barrier, reply))
		return false;
	if (reply->result.err == 0)
		all->check_ms = 0;
	return true;
}

struct streams *streams_new(struct api *a)
{
	return mem_dup(&(struct streams){.ctx = {a, .barrier.api = a}}, sizeof(struct streams));
}

void streams_free(struct streams *all)
{
	barrier_close(&all->ctx.barrier);
	free(all);
}
