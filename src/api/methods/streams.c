/* Executes the requests of each stream in order, and sends the events of its watches.
 *
 * With gRPC, the client sends requests at any time, and each watch ends alone. With JSON, all
 * requests are in the body, and the answer ends when a watch is compacted.
 *
 * A request that creates a watch first waits at the barrier (barrier.h). */
#include "streams.h"

#include <stdlib.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "barrier.h"
#include "methods.h"
#include "watch.h"

#define JSON_WATCHES_MAX  1024u      /* of a stream */
#define GRPC_WATCHES_MAX  16384u     /* a client of gRPC puts all its watches into one stream */
#define WATCHES_BYTES_MAX (4u << 20) /* of a node: its watches with their keys */
#define RECEIVED_MAX      64u        /* requests of gRPC that share one wait at the barrier */
#define PROGRESS_MS       5000u
#define NO_LEADER_MS 5000u /* a node is cut off after this + 2 election timeouts without a leader */
#define CHECK_MS     250u  /* how often to look for streams that are due */
#define RETRY_MS          20u   /* while a stream waits for memory */
#define NO_WATCH_ID       (-1)
#define DENIED_REASON     "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
#define NODE_IS_FULL      "raftfs: this node has too many watches"

/* The fields of a WatchRequest. */
enum request_kind { REQUEST_NONE, REQUEST_CREATE, REQUEST_CANCEL, REQUEST_PROGRESS };

struct request {
	enum request_kind kind;
	struct watch *watch; /* CREATE; NULL: the node has no memory for it */
	int64_t id;          /* CANCEL */
	struct request *prev, *next;
};

struct stream {
	struct streams *all;
	struct exchange *exchange;
	struct api_client *client;
	struct emitter message; /* being written */
	bool has_begun, has_ended, lacks_memory;

	struct request *requests; /* received, and not executed yet */
	uint64_t barrier;         /* they wait for this number; 0: they need not wait */
	uint64_t barrier_deadline_ms;
	raft_index acknowledged; /* they also wait for this; see struct api */

	struct watch *watches; /* by id */
	struct watch *lagging; /* those that may have events to send, in the order of their turns */
	int64_t next_id;
	uint64_t progress_requests; /* not answered yet */
	uint64_t progress_ms;       /* when to send the next progress notifications */

	struct stream *prev, *next;
	struct stream *ready_prev, *ready_next; /* ready_prev NULL: it is not ready */
};

struct streams {
	struct api *api;
	struct stream *list;
	struct stream *ready; /* those that have work, in the order in which they are served */
	struct barrier barrier;
	size_t watches_bytes; /* with the requests that wait */
	raft_index applied;   /* at the last streams_work() */
	uint64_t now_ms;      /* at the beginning of this streams_work() */
	uint64_t check_ms;
	uint64_t leader_seen_ms; /* when this node last knew a leader */
	bool is_cut_off;         /* the node has known no leader for some seconds */
};

static bool is_json(const struct stream *s)
{
	return s->message.format == API_JSON;
}

/* Other clients of gRPC wait for a leader, as with etcd. */
static bool needs_leader(const struct stream *s)
{
	return is_json(s) || exchange_head(s->exchange)->needs_leader;
}

static struct watch_source source_of(const struct stream *s)
{
	return watch_source_for(api_store(s->all->api), s->client->rights.caller);
}

/* ---- messages ---- */

static void begin_message(struct stream *s, int64_t watch_id, raft_index revision)
{
	emit_begin_streamed(&s->message);
	api_emit_header(s->all->api, &s->message, revision);
	emit_number(&s->message, 2, "watch_id", (uint64_t)watch_id);
}

static void send_message(struct stream *s)
{
	emit_end_streamed(&s->message);
	exchange_send(s->exchange, &s->message.bytes);
}

static void emit_canceled(struct stream *s, const char *reason)
{
	emit_flag(&s->message, 4, "canceled", true);
	emit_text(&s->message, 6, "cancel_reason", reason);
}

/* Write the fields of a message that cancels a watch because its key is not readable. */
static void emit_denial(struct stream *s, const struct watch *w)
{
	struct api_error why = {0};

	api_error_deny_key(&why, ACCESS_READ, w->range.key, false);
	emit_canceled(s, DENIED_REASON);
	if (is_json(s))
		api_error_emit_details(&why, &s->message);
	api_log_refusal(s->all->api, s->client, why.detail);
}

static void end_stream(struct stream *s, const struct api_error *error)
{
	s->has_ended = true;
	exchange_end(s->exchange, error);
}

static void end_with_code(struct stream *s, int err)
{
	struct api_error error = {0};

	api_error_translate(&error, err);
	if (is_json(s) && s->has_begun) {
		buf_printf(&s->message.bytes,
		           "{\"error\":{\"grpc_code\":%d,\"http_code\":503,\"message\":\"%s\","
		           "\"http_status\":\"Service Unavailable\"",
		           (int)error.code, error.text);
		send_message(s);
	}
	end_stream(s, &error);
}

static void end_as_full(struct stream *s)
{
	end_stream(s, &(struct api_error){API_EXHAUSTED, .text = NODE_IS_FULL});
}

/* ---- the set of watches ---- */

static struct watch *find_watch(const struct stream *s, int64_t id)
{
	struct watch *w;

	HASH_FIND(hh, s->watches, &id, sizeof(id), w);
	return w;
}

static void queue_if_lagging(struct stream *s, struct watch *w)
{
	if (w->prev == NULL && w->index <= s->all->applied)
		DL_APPEND(s->lagging, w);
}

static void unqueue_watch(struct stream *s, struct watch *w)
{
	if (w->prev != NULL)
		DL_DELETE(s->lagging, w);
	w->prev = NULL;
}

static void add_watch(struct stream *s, struct watch *w)
{
	if (w->id == 0) {
		do
			w->id = s->next_id++;
		while (find_watch(s, w->id) != NULL);
	}
	HASH_ADD(hh, s->watches, id, sizeof(w->id), w);
	queue_if_lagging(s, w);
}

static void free_watch(struct stream *s, struct watch *w)
{
	if (w != NULL)
		s->all->watches_bytes -= watch_bytes(w);
	free(w);
}

static void remove_watch(struct stream *s, struct watch *w)
{
	unqueue_watch(s, w);
	HASH_DEL(s->watches, w);
	free_watch(s, w);
}

/* ---- the barrier ---- */

static void enter_barrier(struct stream *s)
{
	s->barrier = barrier_enter(&s->all->barrier);
	s->barrier_deadline_ms = api_now_ms(s->all->api) + CALL_TIMEOUT_MS;
}

bool streams_take_reply(struct streams *all, const struct wire_reply *reply)
{
	if (!barrier_take_reply(&all->barrier, all->api, reply))
		return false;
	if (reply->result.err == 0)
		all->check_ms = 0;
	return true;
}

/* ---- receiving requests ---- */

static void add_request(struct stream *s, struct body *b)
{
	static const char *const names[] = {"create_request", "cancel_request", "progress_request",
	                                    NULL};
	struct body_message m;
	struct request r = {.kind = body_oneof(body_next(b), names, &m)};
	struct request *copy;

	if (r.kind == REQUEST_CANCEL)
		r.id = body_number(m, 1, "watch_id");
	if (r.kind == REQUEST_CREATE) {
		r.watch = watch_parse(m, is_json(s) ? ETCD_LOOSE : ETCD_EXACT);
		s->all->watches_bytes += watch_bytes(r.watch);
		enter_barrier(s);
	}
	if (s->all->watches_bytes > WATCHES_BYTES_MAX) {
		free_watch(s, r.watch);
		r.watch = NULL;
	}
	body_release(b);
	copy = mem_dup(&r, sizeof(r));
	s->all->watches_bytes += sizeof(r);
	DL_APPEND(s->requests, copy);
	s->acknowledged = s->all->api->acknowledged;
}

static void drop_first_request(struct stream *s)
{
	struct request *r = s->requests;

	DL_DELETE(s->requests, r);
	s->all->watches_bytes -= sizeof(*r);
	free_watch(s, r->watch);
	free(r);
}

static bool is_refused_for_memory(const struct request *r)
{
	return r->kind == REQUEST_CREATE && r->watch == NULL;
}

/* Take all requests of a JSON body. An error in the body ends the stream. */
static void add_body(struct stream *s, struct body *b)
{
	bool fits = true;

	while (fits && body_has_more(b)) {
		add_request(s, b);
		fits = s->all->watches_bytes <= WATCHES_BYTES_MAX &&
		       !is_refused_for_memory(s->requests->prev);
	}
	enter_barrier(s);
	if (b->error->code != API_OK) {
		b->error->code = API_UNKNOWN; /* etcd's code for a bad message in a stream */
		end_stream(s, b->error);
	} else if (!fits) {
		end_as_full(s);
	}
	while (s->has_ended && s->requests != NULL)
		drop_first_request(s);
}

/* Returns whether there was a message. */
static bool receive_requests(struct stream *s)
{
	struct api_error error;
	struct fs_str message;
	unsigned n = 0;

	for (; n < RECEIVED_MAX && !s->has_ended && exchange_receive(s->exchange, &message); n++) {
		struct body b;

		error = (struct api_error){0};
		b = body_of(API_PROTOBUF, message.p, message.len, &error);
		add_request(s, &b);
		if (error.code != API_OK)
			end_stream(s, &error);
	}
	return n > 0;
}

/* ---- executing requests ---- */

/* Returns why `w` cannot be added, or NULL. */
static const char *check_watch(const struct stream *s, const struct watch *w)
{
	if (w == NULL)
		return NODE_IS_FULL;
	if (w->starts_negative)
		return "etcdserver: mvcc: required revision has been compacted";
	if (fs_str_cmp(w->range.end, FS_STR("\0")) > 0 &&
	    fs_str_cmp(w->range.key, w->range.end) >= 0)
		return "mvcc: watcher range is empty";
	if (HASH_COUNT(s->watches) == (is_json(s) ? JSON_WATCHES_MAX : GRPC_WATCHES_MAX))
		return "raftfs: this connection has too many watches";
	if (w->id != 0 && find_watch(s, w->id) != NULL)
		return "mvcc: duplicate watch ID provided on the WatchStream";
	return NULL;
}

/* Takes r->watch, unless it is refused. */
static void create_watch(struct stream *s, struct request *r)
{
	struct watch *w = r->watch;
	const bool is_denied = w != NULL && !watch_is_permitted(w, source_of(s).view);
	const char *refusal = check_watch(s, w);
	const bool is_added = !is_denied && refusal == NULL;

	if (is_added) {
		watch_begin(w, api_store(s->all->api), s->client->rights.caller);
		add_watch(s, w);
		r->watch = NULL;
	}
	begin_message(s, is_added ? w->id : NO_WATCH_ID, s->all->applied);
	emit_flag(&s->message, 3, "created", true);
	if (is_denied)
		emit_denial(s, w);
	else if (refusal != NULL)
		emit_canceled(s, refusal);
	send_message(s);
}

static void cancel_watch(struct stream *s, int64_t id)
{
	struct watch *w = find_watch(s, id);

	if (w == NULL)
		return;
	remove_watch(s, w);
	begin_message(s, id, s->all->applied);
	emit_canceled(s, "");
	send_message(s);
}

static void execute_first_request(struct stream *s)
{
	switch (s->requests->kind) {
	case REQUEST_CREATE: create_watch(s, s->requests); break;
	case REQUEST_CANCEL: cancel_watch(s, s->requests->id); break;
	case REQUEST_PROGRESS: s->progress_requests++; break;
	case REQUEST_NONE: break;
	}
	drop_first_request(s);
}

/* A stream that needs no leader goes on with the node's own state when the wait takes too long. */
static void check_barrier(struct stream *s)
{
	const struct api *api = s->all->api;
	const bool is_late = s->all->now_ms >= s->barrier_deadline_ms || s->all->is_cut_off;

	if (barrier_has_passed(&s->all->barrier, s->barrier) ||
	    (is_late && !needs_leader(s) && replica_was_current(api->opts.replica)))
		s->barrier = 0;
	else if (is_late && needs_leader(s))
		end_with_code(s, api_knows_leader(api) ? RFS_EUNKNOWN : RFS_ENOQUORUM);
}

/* ---- events ---- */

/* With JSON the whole stream ends, because Patroni ignores "canceled" and would keep its stale copy. */
static void cancel_as_compacted(struct stream *s, struct watch *w, raft_index first_available)
{
	begin_message(s, w->id, 0);
	emit_canceled(s, "");
	emit_number(&s->message, 5, "compact_revision", first_available);
	send_message(s);
	remove_watch(s, w);
	if (is_json(s))
		end_stream(s, NULL);
}

/* No other message may come between the fragments, so they are all queued at once. */
static void send_batch(struct stream *s, const struct watch *w, struct watch_source from,
                       raft_index end)
{
	uint64_t next = store_history_find(from.store, w->index);
	bool is_fragment;

	do {
		begin_message(s, w->id, end - 1);
		is_fragment = watch_emit_events(w, from, &next, end, &s->message);
		emit_flag(&s->message, 7, "fragment", is_fragment);
		send_message(s);
	} while (is_fragment);
}

static void send_event(struct stream *s, const struct watch *w, const struct history_event *e)
{
	begin_message(s, w->id, e->key.mod_revision);
	emit_begin_list(&s->message, "events");
	watch_emit_event(w, e, &s->message);
	emit_end_list(&s->message);
	send_message(s);
}

static void advance_watch(struct stream *s, struct watch *w)
{
	const struct watch_source from = source_of(s);
	struct history_event put;
	struct watch_batch batch;

	if (watch_skip_to_history(w, api_store(s->all->api), from.view, &put)) {
		send_event(s, w, &put);
		return;
	}
	batch = watch_next_batch(w, from);
	if (batch.is_lost) {
		cancel_as_compacted(s, w, batch.end);
		return;
	}
	s->lacks_memory = batch.bytes > BUDGET_FREE_BYTES && !budget_make_room(&s->client->answers);
	if (s->lacks_memory)
		return;
	if (batch.bytes > 0)
		send_batch(s, w, from, batch.end);
	w->index = batch.end;
	unqueue_watch(s, w);
	queue_if_lagging(s, w);
}

/* A message without events says that all events up to its revision were sent. So no watch may lag. */
static void report_progress(struct stream *s, int64_t watch_id)
{
	begin_message(s, watch_id, s->all->applied);
	send_message(s);
}

/* A client resumes a watch at the revision of its last message, which must not precede its start. */
static bool has_reached_start(const struct stream *s, const struct watch *w)
{
	return w->start <= s->all->applied;
}

/* A client applies a message without an id to all its watches. If that would be wrong for one of
 * them, each of the others gets its own message.
 *
 * take_step() calls this only when no watch lags. So the client first gets all events up to the revision in the
 * answer. */
static void answer_progress_request(struct stream *s)
{
	const struct watch *w = s->watches;

	s->progress_requests--;
	while (w != NULL && has_reached_start(s, w))
		w = w->hh.next;
	if (w == NULL) {
		report_progress(s, NO_WATCH_ID);
		return;
	}
	for (w = s->watches; w != NULL; w = w->hh.next)
		if (has_reached_start(s, w))
			report_progress(s, w->id);
}

/* Send the periodic message of progress_notify. A watch that starts at a future revision gets none until the node has
 * reached that revision. */
static void notify_progress(struct stream *s)
{
	s->progress_ms = s->all->now_ms + PROGRESS_MS;
	for (const struct watch *w = s->watches; w != NULL; w = w->hh.next)
		if (w->progress_notify && has_reached_start(s, w))
			report_progress(s, w->id);
}

/* ---- turns ---- */

/* Do the most urgent piece of work. Returns false if there is none. */
static bool take_step(struct stream *s)
{
	if (s->barrier != 0)
		check_barrier(s);
	if (s->has_ended || (is_json(s) && s->barrier != 0))
		return false;
	if (!s->has_begun) {
		s->has_begun = exchange_begin_stream(s->exchange);
		if (!s->has_begun)
			end_as_full(s);
	} else if (!exchange_can_send(s->exchange)) {
		return false;
	} else if (s->requests != NULL && s->barrier == 0 &&
	           !api_must_catch_up(s->all->api, s->acknowledged)) {
		execute_first_request(s);
	} else if (s->requests == NULL && !is_json(s) && receive_requests(s)) {
		return true;
	} else if (s->lagging != NULL) {
		advance_watch(s, s->lagging);
	} else if (s->progress_requests > 0) {
		answer_progress_request(s);
	} else if (s->all->now_ms >= s->progress_ms) {
		notify_progress(s);
	} else {
		if (s->watches == NULL && s->requests == NULL &&
		    (is_json(s) || exchange_input_ended(s->exchange)))
			end_stream(s, NULL);
		return false;
	}
	return !s->lacks_memory;
}

static bool has_lost_leader(const struct stream *s)
{
	return s->all->is_cut_off && needs_leader(s);
}

static void make_ready(struct stream *s)
{
	if (s->ready_prev == NULL)
		DL_APPEND2(s->all->ready, s, ready_prev, ready_next);
}

static void leave_ready(struct stream *s)
{
	if (s->ready_prev != NULL)
		DL_DELETE2(s->all->ready, s, ready_prev, ready_next);
	s->ready_prev = NULL;
}

static void serve_stream(struct stream *s, uint64_t end_ns)
{
	leave_ready(s);
	s->lacks_memory = false;
	if (!s->has_ended && has_lost_leader(s))
		end_with_code(s, RFS_ENOQUORUM);
	while (take_step(s)) {
		if (api_now_ns(s->all->api) >= end_ns) {
			make_ready(s);
			return;
		}
	}
	if (s->message.bytes.cap > BUDGET_FREE_BYTES)
		buf_free(&s->message.bytes);
	if (s->lacks_memory) /* its next message is large, and must wait for others to be sent */
		s->all->check_ms = MIN(s->all->check_ms, s->all->now_ms + RETRY_MS);
}

/* Whether the stream has work because time has passed, or because the barrier has advanced. */
static bool is_due(const struct stream *s)
{
	return !s->has_ended && (s->barrier != 0 || s->requests != NULL || s->lacks_memory ||
	                         has_lost_leader(s) || s->all->now_ms >= s->progress_ms);
}

/* Any new entry may have changed the rights. Most entries affect few watches. Returns whether the
 * stream has work now. */
static bool examine_stream(struct stream *s, const struct watch_changes *changes)
{
	const struct access_view *view = source_of(s).view;
	struct watch *w, *next;

	if (s->has_ended || s->watches == NULL)
		return !s->has_ended && s->requests != NULL;
	HASH_ITER (hh, s->watches, w, next) {
		if (watch_is_permitted(w, view)) {
			watch_skip_if_unaffected(w, changes);
			queue_if_lagging(s, w);
			continue;
		}
		begin_message(s, w->id, s->all->applied);
		emit_denial(s, w);
		send_message(s);
		remove_watch(s, w);
	}
	return s->lagging != NULL || s->watches == NULL || s->requests != NULL;
}

static void examine_new_entries(struct streams *all)
{
	struct store *store = api_store(all->api);
	struct watch_changes changes;
	struct stream *s;

	store_history_enlarge(store); /* a snapshot replaces the store */
	watch_collect_changes(&changes, store, all->applied + 1);
	all->applied = api_applied(all->api);
	DL_FOREACH (all->list, s)
		if (examine_stream(s, &changes))
			make_ready(s);
}

static void find_due_streams(struct streams *all)
{
	struct stream *s;

	if (api_knows_leader(all->api))
		all->leader_seen_ms = all->now_ms;
	all->is_cut_off = all->now_ms - all->leader_seen_ms >
	                  NO_LEADER_MS + 2ull * all->api->opts.config->election_max_ms;
	all->check_ms = all->now_ms + CHECK_MS;
	DL_FOREACH (all->list, s)
		if (is_due(s))
			make_ready(s);
}

void streams_work(struct streams *all)
{
	if (all->list == NULL)
		return;
	all->now_ms = api_now_ms(all->api);
	if (all->applied != api_applied(all->api))
		examine_new_entries(all);
	if (all->now_ms >= all->check_ms)
		find_due_streams(all);
	if (all->ready != NULL) {
		const uint64_t end_ns = api_now_ns(all->api) + API_SLICE_NS;

		do
			serve_stream(all->ready, end_ns);
		while (all->ready != NULL && api_now_ns(all->api) < end_ns);
	}
	barrier_send_read(&all->barrier, all->api, all->now_ms);
	api_wake(all->api,
	         all->ready != NULL ? 0 : all->check_ms - MIN(all->check_ms, all->now_ms));
}

/* ---- from start to end ---- */

static void on_client_ready(void *stream)
{
	struct stream *s = stream;

	make_ready(s);
	api_wake(s->all->api, 0);
}

static void on_client_closed(void *stream)
{
	struct stream *s = stream;

	leave_ready(s);
	DL_DELETE(s->all->list, s);
	while (s->requests != NULL)
		drop_first_request(s);
	while (s->watches != NULL)
		remove_watch(s, s->watches);
	buf_free(&s->message.bytes);
	free(s);
}

void method_watch(struct call *c)
{
	static const struct exchange_handler handler = {on_client_ready, on_client_closed};
	struct streams *all = c->api->streams;
	struct stream *s = mem_alloc(sizeof(*s));

	store_history_enlarge(api_store(c->api));
	if (all->list == NULL) {
		all->leader_seen_ms = api_now_ms(c->api);
		all->applied = api_applied(c->api);
	}
	*s = (struct stream){.all = all,
	                     .exchange = call_hand_over(c),
	                     .client = c->client,
	                     .message.format = c->format,
	                     .progress_ms = api_now_ms(c->api) + PROGRESS_MS};
	DL_APPEND(all->list, s);
	exchange_attach(s->exchange, &handler, s);
	if (is_json(s))
		add_body(s, &c->body);
	all->check_ms = 0; /* a leader may have appeared since the last check */
	make_ready(s);
}

struct streams *streams_new(struct api *a)
{
	return mem_dup(&(struct streams){.api = a}, sizeof(struct streams));
}

void streams_free(struct streams *all)
{
	barrier_close(&all->barrier);
	free(all);
}
