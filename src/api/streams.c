/* Creates the watches of a request, and sends their messages, each as one HTTP chunk. */
#include "streams.h"

#include <stdlib.h>
#include <utlist.h>
#include "../base/mem.h"
#include "exchange.h"
#include "methods.h"
#include "watch.h"

#define STREAM_WATCHES_MAX 1024u
#define WATCHES_BYTES_MAX  (4u << 20) /* memory limit for a node's watches and their keys */
#define PROGRESS_MS        5000u
#define NO_LEADER_MS       5000u /* streams end after this + 2 election timeouts without a leader */
#define RETRY_MS           20u   /* retry delay if there is no memory for a large message */
#define NO_WATCH_ID        (-1)
#define DENIED_REASON      "rpc error: code = PermissionDenied desc = etcdserver: permission denied"

struct stream {
	struct streams *all;
	struct exchange *exchange; /* NULL: the stream has ended */
	struct fs_caller caller;
	struct emitter message; /* being written */
	struct buf out;         /* complete messages, each after its length */
	struct watch *watches;
	unsigned n_watches;
	int64_t next_id;
	bool progress_requested;
	uint64_t progress_ms; /* when to send the next progress notifications */
	struct stream *prev, *next;
};

struct streams {
	struct api *api;
	struct stream *list; /* circular; the stream to serve next comes first */
	unsigned count;
	size_t watches_bytes;
	raft_index applied;      /* at the last streams_work() */
	uint64_t leader_seen_ms; /* when this node last knew a leader */
	uint64_t now_ms, end_ns; /* the beginning and the time limit of this streams_work() */
};

/* ---- messages ---- */

static void send_messages(struct stream *s)
{
	struct reader r = reader_of(s->out.data, s->out.len);

	while (reader_left(&r) > 0) {
		uint32_t n = reader_u32(&r);

		buf_put(&s->message.bytes, reader_bytes(&r, n), n);
		exchange_send(s->exchange, &s->message.bytes);
	}
	buf_free(&s->message.bytes);
	buf_free(&s->out);
}

static void begin_message(struct stream *s, int64_t watch_id, raft_index revision)
{
	emit_begin_streamed(&s->message);
	api_emit_header(s->all->api, &s->message, revision);
	emit_number(&s->message, 2, "watch_id", (uint64_t)watch_id);
}

static void end_message(struct stream *s)
{
	emit_end_streamed(&s->message);
	buf_put_u32(&s->out, (uint32_t)s->message.bytes.len);
	buf_put(&s->out, s->message.bytes.data, s->message.bytes.len);
	buf_free(&s->message.bytes);
}

static void end_stream(struct stream *s)
{
	send_messages(s);
	exchange_attach(s->exchange, NULL, NULL);
	exchange_end(s->exchange, NULL);
	s->exchange = NULL;
}

/* The whole stream ends, because Patroni ignores "canceled" and would keep its stale copy. */
static void end_as_compacted(struct stream *s, const struct watch *w, raft_index first_available)
{
	begin_message(s, w->id, 0);
	emit_flag(&s->message, 4, "canceled", true);
	emit_number(&s->message, 5, "compact_revision", first_available);
	end_message(s);
	end_stream(s);
}

static void end_without_leader(struct stream *s)
{
	buf_printf(&s->message.bytes,
	           "{\"error\":{\"grpc_code\":%d,\"http_code\":503,\"message\":"
	           "\"etcdserver: no leader\",\"http_status\":\"Service Unavailable\"",
	           API_UNAVAILABLE);
	end_message(s);
	end_stream(s);
}

/* Write the fields of a message that cancels a watch because its key is not readable. */
static void emit_denial(struct stream *s, const struct watch *w)
{
	struct api_error why = {0};

	api_error_deny_key(&why, ACCESS_READ, w->range.key, false);
	emit_flag(&s->message, 4, "canceled", true);
	emit_text(&s->message, 6, "cancel_reason", DENIED_REASON);
	api_error_emit_details(&why, &s->message);
}

/* ---- the request ---- */

static struct watch_source source_of(const struct stream *s)
{
	return watch_source_for(api_store(s->all->api), s->caller);
}

static struct watch *find_watch(const struct stream *s, int64_t id)
{
	struct watch *w;

	DL_SEARCH_SCALAR(s->watches, w, id, id);
	return w;
}

static void add_watch(struct stream *s, struct watch *w)
{
	if (w->id == 0) {
		do
			w->id = s->next_id++;
		while (find_watch(s, w->id) != NULL);
	}
	DL_APPEND(s->watches, w);
	s->n_watches++;
	s->all->watches_bytes += watch_bytes(w);
}

static void remove_watch(struct stream *s, struct watch *w)
{
	DL_DELETE(s->watches, w);
	s->n_watches--;
	s->all->watches_bytes -= watch_bytes(w);
	free(w);
}

/* Returns why `w` cannot be added, or NULL. */
static const char *check_watch(const struct stream *s, const struct watch *w)
{
	if (fs_str_cmp(w->range.end, FS_STR("\0")) > 0 &&
	    fs_str_cmp(w->range.key, w->range.end) >= 0)
		return "mvcc: watcher range is empty";
	if (s->n_watches == STREAM_WATCHES_MAX)
		return "raftfs: this connection has too many watches";
	if (w->id != 0 && find_watch(s, w->id) != NULL)
		return "mvcc: duplicate watch ID provided on the WatchStream";
	return NULL;
}

/* Takes `w`. */
static void create_watch(struct stream *s, struct watch *w, raft_index now)
{
	const bool is_permitted = watch_is_permitted(w, source_of(s).view);
	const char *refusal = check_watch(s, w);
	const bool is_added = is_permitted && refusal == NULL;

	if (is_added)
		add_watch(s, w);
	begin_message(s, is_added ? w->id : NO_WATCH_ID, now);
	emit_flag(&s->message, 3, "created", true);
	if (!is_permitted) {
		emit_denial(s, w);
	} else if (refusal != NULL) {
		emit_flag(&s->message, 4, "canceled", true);
		emit_text(&s->message, 6, "cancel_reason", refusal);
	}
	end_message(s);
	if (!is_added)
		free(w);
}

static void cancel_watch(struct stream *s, int64_t id, raft_index now)
{
	struct watch *w = find_watch(s, id);

	if (w == NULL)
		return;
	remove_watch(s, w);
	begin_message(s, id, now);
	emit_flag(&s->message, 4, "canceled", true);
	end_message(s);
}

static void handle_requests(struct stream *s, struct body *b, raft_index now)
{
	static const char *const names[] = {"create_request", "cancel_request", "progress_request",
	                                    NULL};
	struct body_message request;

	while (body_has_more(b)) {
		switch (body_oneof(body_next(b), names, &request)) {
		case 1: create_watch(s, watch_parse(request, now), now); break;
		case 2: cancel_watch(s, body_number(request, 1, "watch_id"), now); break;
		case 3: s->progress_requested = true; break;
		default: break;
		}
		body_release(b);
	}
}

static struct stream *new_stream(struct streams *all, struct fs_caller caller)
{
	struct stream *s = mem_zalloc(sizeof(*s));

	s->all = all;
	s->caller = caller;
	s->progress_ms = clock_mono_ms() + PROGRESS_MS;
	CDL_APPEND(all->list, s);
	all->count++;
	return s;
}

static void free_stream(struct streams *all, struct stream *s)
{
	while (s->watches != NULL)
		remove_watch(s, s->watches);
	CDL_DELETE(all->list, s);
	all->count--;
	buf_free(&s->out);
	free(s);
}

static bool has_room_for(const struct stream *s, size_t message_bytes)
{
	return message_bytes <= BUDGET_FREE_BYTES || budget_make_room(&s->all->api->answers);
}

static void on_exchange_closed(void *stream)
{
	((struct stream *)stream)->exchange = NULL;
}

static bool attach_exchange(struct stream *s, struct call *c)
{
	static const struct exchange_handler handler = {.on_closed = on_exchange_closed};

	if (s->all->watches_bytes > WATCHES_BYTES_MAX || !has_room_for(s, s->out.len) ||
	    !exchange_begin_stream(c->exchange))
		return false;
	s->exchange = call_hand_over(c);
	exchange_attach(s->exchange, &handler, s);
	return true;
}

static void begin_stream(struct call *c)
{
	struct streams *all = c->api->streams;
	struct stream *s;

	if (!call_check_result(c))
		return;
	all->leader_seen_ms = clock_mono_ms();
	s = new_stream(all, c->rights.caller);
	handle_requests(s, &c->body, c->result.index);
	if (c->error.code != API_OK)
		c->error.code = API_UNKNOWN; /* etcd's code for a bad message in a stream */
	else if (!attach_exchange(s, c))
		api_error_set(&c->error, API_EXHAUSTED, "raftfs: this node has too many watches");
	if (s->exchange != NULL)
		send_messages(s);
	else
		free_stream(all, s);
}

/* The read finds the latest revision. Without it, a follower that lags behind would report changes
 * that were acknowledged before the watch began. The read also makes sure that the node knows the
 * present rights, as replica_was_current() demands. */
void method_watch(struct call *c)
{
	store_history_enlarge(api_store(c->api));
	call_read(c, begin_stream);
}

/* ---- events ---- */

/* Write the next message of a watch. Returns false if the stream must wait, or has ended. */
static bool advance_watch(struct stream *s, struct watch *w)
{
	const struct watch_source source = source_of(s);
	const struct watch_batch batch = watch_next_batch(w, source);

	if (batch.is_lost) {
		end_as_compacted(s, w, batch.end);
		return false;
	}
	if (!has_room_for(s, batch.bytes)) {
		api_wake(s->all->api, RETRY_MS);
		return false;
	}
	if (batch.bytes > 0) {
		begin_message(s, w->id, batch.end - 1);
		watch_emit_events(w, source, batch.end, &s->message);
		end_message(s);
	}
	w->index = batch.end;
	return true;
}

/* The watch that is furthest behind; NULL: all watches have sent all events. */
static struct watch *find_lagging_watch(const struct stream *s)
{
	struct watch *w, *found = NULL;

	DL_FOREACH (s->watches, w)
		if (w->index <= s->all->applied && (found == NULL || w->index < found->index))
			found = w;
	return found;
}

/* A message without events says that all events up to its revision were sent. */
static void report_progress(struct stream *s)
{
	const struct watch *w;

	if (s->progress_requested) {
		s->progress_requested = false;
		begin_message(s, NO_WATCH_ID, s->all->applied);
		end_message(s);
	}
	if (s->all->now_ms < s->progress_ms)
		return;
	s->progress_ms = s->all->now_ms + PROGRESS_MS;
	DL_FOREACH (s->watches, w) {
		if (w->progress_notify) {
			begin_message(s, w->id, s->all->applied);
			end_message(s);
		}
	}
}

/* Returns false if the time for this turn is over. */
static bool serve_stream(struct stream *s)
{
	struct watch *w;
	bool has_time = true;

	while ((w = find_lagging_watch(s)) != NULL && has_time && s->out.len < BUDGET_FREE_BYTES) {
		bool advanced = advance_watch(s, w);

		has_time = clock_mono_ns() < s->all->end_ns;
		if (!advanced)
			break;
	}
	if (w == NULL)
		report_progress(s);
	if (s->watches == NULL)
		end_stream(s);
	else if (s->exchange != NULL && s->out.len > 0)
		send_messages(s);
	return has_time;
}

/* ---- all streams ---- */

static void cancel_forbidden_watches(struct stream *s)
{
	const struct access_view *view = source_of(s).view;
	struct watch *w, *next;

	if (view == NULL)
		return;
	DL_FOREACH_SAFE (s->watches, w, next) {
		if (watch_is_permitted(w, view))
			continue;
		begin_message(s, w->id, api_applied(s->all->api));
		emit_denial(s, w);
		end_message(s);
		remove_watch(s, w);
	}
}

/* Any new entry may have changed the rights. Most entries affect few watches. */
static void examine_new_entries(struct streams *all)
{
	struct watch_changes changes;
	struct stream *s;
	struct watch *w;

	store_history_enlarge(api_store(all->api)); /* a snapshot replaces the store */
	watch_collect_changes(&changes, api_store(all->api), all->applied + 1);
	CDL_FOREACH (all->list, s) {
		cancel_forbidden_watches(s);
		DL_FOREACH (s->watches, w)
			watch_skip_if_unaffected(w, &changes);
	}
	all->applied = api_applied(all->api);
}

static bool is_cut_off(struct streams *all)
{
	if (api_knows_leader(all->api))
		all->leader_seen_ms = all->now_ms;
	return all->now_ms - all->leader_seen_ms >
	       NO_LEADER_MS + 2ull * all->api->opts.config->election_max_ms;
}

void streams_work(struct streams *all)
{
	bool cut_off, has_time = true;

	if (all->list == NULL)
		return;
	if (all->applied != api_applied(all->api))
		examine_new_entries(all);
	all->now_ms = clock_mono_ms();
	all->end_ns = clock_mono_ns() + API_SLICE_NS;
	cut_off = is_cut_off(all);
	for (unsigned n = all->count; n > 0 && has_time; n--) {
		struct stream *s = all->list;

		all->list = s->next;
		if (s->exchange == NULL)
			free_stream(all, s);
		else if (cut_off)
			end_without_leader(s);
		else if (exchange_can_send(s->exchange))
			has_time = serve_stream(s);
	}
	if (!has_time)
		api_wake(all->api, 0);
}

struct streams *streams_new(struct api *a)
{
	return mem_dup(&(struct streams){.api = a}, sizeof(struct streams));
}

void streams_free(struct streams *all)
{
	while (all->list != NULL)
		free_stream(all, all->list);
	free(all);
}
