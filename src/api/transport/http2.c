/* Connects each HTTP/2 stream of nghttp2 to an exchange (exchange.h), and controls how much each client may send.
 *
 * When an exchange has new output or can take more input, its stream is only put into the list `changed`. http2_send()
 * passes these changes to nghttp2 later. So the handler of one request never runs inside the handler of another.
 *
 * A client may send EXCHANGE_WINDOW_BYTES on each stream. The stream's window opens again when the handler has received
 * all complete messages. The rest of a larger message must wait until the memory budget has room for all of it. The
 * window of the connection is always open, so one stream cannot block another.
 *
 * From version 1.71 on, nghttp2 ends a connection that receives input while more than 5,000 frames are queued. So a
 * stream holds its frames back until that queue is short. */
#include "http2.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/spares.h"
#include "../exchange/exchange.h"
#include "conn.h"
#include "http2_filter.h"
#include "http2_head.h"

#define CONN_STREAMS_MAX 4096u
#define NODE_STREAMS_MAX 16384u
/* A connection may open this many streams even if the node has reached NODE_STREAMS_MAX. */
#define CONN_STREAMS_FREE 2u
#define CONN_WINDOW_BYTES (16 << 20)

#define NGHTTP2_FRAMES_MAX 5000u /* nghttp2's default limit for queued outgoing frames */
/* While this many frames are queued in nghttp2, streams submit no more frames. */
#define STREAM_FRAMES_MAX 256u
/* While this many frames are queued, the connection reads no input. */
#define INPUT_FRAMES_MAX 768u
/* While the client is not reading its output, one call of http2_receive() may queue at most this many new frames. If it
 * queues more, the connection is closed. */
#define BLOCKED_FRAMES_MAX 256u

/* One call of http2_receive() can queue an RST_STREAM for each stream that the client may open. nghttp2's queue must
 * have space for all of these frames. */
static_assert(INPUT_FRAMES_MAX + CONN_STREAMS_MAX < NGHTTP2_FRAMES_MAX,
              "nghttp2's queue is too small");

#define DEADLINE_TEXT "context deadline exceeded" /* the same text as in etcd */

struct stream {
	struct exchange x; /* must be first: a pointer to it is cast to the stream */
	struct http2 *h;
	int32_t id;
	/* The headers of a JSON request, kept until its body is complete. */
	struct http2_head *head;
	bool omits_body; /* the HTTP method is HEAD */
	bool has_begun;  /* the answer's headers were submitted */
	bool is_reset;   /* the exchange is closed, and only RST_STREAM with `reset_code` follows */
	bool has_submitted_reset;
	uint32_t reset_code;
	uint64_t deadline_ms; /* from the header grpc-timeout; 0: none */
	uint64_t progress_ms;
	struct stream *prev, *next;
	/* Links in the lists `changed` and `waiting` of struct http2. A prev_ member is NULL if the stream is not in
	 * that list. */
	struct stream *prev_changed, *next_changed;
	struct stream *prev_waiting, *next_waiting;
};

struct http2 {
	struct api *api;
	struct api_conn *conn;
	nghttp2_session *session;
	struct http2_filter filter;
	bool has_failed;
	struct http2_head head; /* the request headers that are arriving now */
	struct stream *streams, *changed;
	/* The streams that have frames to submit, and wait for space in nghttp2's queue. */
	struct stream *waiting;
	unsigned n_streams;
	struct budget_account requests;
	uint64_t now_ms;
};

/* ---- streams ---- */

static void mark_changed(struct exchange *x)
{
	struct stream *s = (struct stream *)x;

	if (s->prev_changed != NULL)
		return;
	DL_APPEND2(s->h->changed, s, prev_changed, next_changed);
	api_conn_has_output(s->h->conn);
}

static void unmark_changed(struct http2 *h, struct stream *s)
{
	if (s->prev_changed != NULL)
		DL_DELETE2(h->changed, s, prev_changed, next_changed);
	s->prev_changed = NULL;
}

static void unmark_waiting(struct http2 *h, struct stream *s)
{
	if (s->prev_waiting != NULL)
		DL_DELETE2(h->waiting, s, prev_waiting, next_waiting);
	s->prev_waiting = NULL;
}

static bool begin_stream(struct exchange *x)
{
	return api_conn_pin(((struct stream *)x)->h->conn);
}

static struct stream *new_stream(struct http2 *h, int32_t id)
{
	static const struct exchange_transport transport = {begin_stream, mark_changed};
	/* The streams of a connection are served round-robin, frame by frame, whatever priority the client asks for. */
	static const nghttp2_extpri in_turns = {NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
	struct stream *s = mem_alloc(sizeof(*s));

	*s = (struct stream){.h = h, .id = id, .progress_ms = h->now_ms};
	exchange_init(&s->x, h->api, &transport, &h->requests);
	DL_APPEND(h->streams, s);
	h->n_streams++;
	h->api->n_http2_streams++;
	(void)nghttp2_session_set_stream_user_data(h->session, id, s);
	(void)nghttp2_session_change_extpri_stream_priority(h->session, id, &in_turns, 1);
	return s;
}

static void free_stream(struct http2 *h, struct stream *s)
{
	exchange_free(&s->x);
	if (s->x.is_stream)
		api_conn_unpin(h->conn);
	unmark_changed(h, s);
	unmark_waiting(h, s);
	DL_DELETE(h->streams, s);
	h->n_streams--;
	h->api->n_http2_streams--;
	free(s->head);
	spares_free(s);
}

static void reset_stream(struct stream *s, uint32_t code)
{
	if (s->is_reset)
		return;
	s->is_reset = true;
	s->reset_code = code;
	exchange_close(&s->x);
	mark_changed(&s->x);
}

static struct stream *find_stream(const struct http2 *h, int32_t id)
{
	return nghttp2_session_get_stream_user_data(h->session, id);
}

/* ---- requests ---- */

static void begin_grpc(struct stream *s, const struct http2_head *head)
{
	s->x.head.is_grpc = true;
	s->x.head.needs_leader = head->needs_leader;
	if (head->has_bad_timeout)
		exchange_refuse(&s->x, API_INTERNAL,
		                "raftfs: the header grpc-timeout is malformed");
	if (head->has_timeout && head->timeout_ms == 0) {
		exchange_refuse(&s->x, API_DEADLINE, DEADLINE_TEXT);
	} else if (head->has_timeout) {
		s->deadline_ms = s->h->now_ms + head->timeout_ms + 1;
		api_conn_check_at(s->h->conn, s->deadline_ms);
	}
}

static void begin_request(struct http2 *h, int32_t id)
{
	const struct http2_head *head = &h->head;
	struct stream *s;

	if (h->api->n_http2_streams >= NODE_STREAMS_MAX && h->n_streams >= CONN_STREAMS_FREE) {
		(void)nghttp2_submit_rst_stream(h->session, NGHTTP2_FLAG_NONE, id,
		                                NGHTTP2_REFUSED_STREAM);
		return;
	}
	s = new_stream(h, id);
	s->x.head.query = head->query;
	s->omits_body = strcmp(head->verb, "HEAD") == 0;
	if (head->is_grpc)
		begin_grpc(s, head);
	exchange_check_body(&s->x, head->has_origin, head->is_grpc ? 0 : head->content_length);
	if (head->is_grpc)
		exchange_begin(&s->x, h->conn, api_conn_client(h->conn), head->verb, head->path);
	else
		s->head = mem_dup(head, sizeof(*head));
}

static void end_request(struct stream *s)
{
	exchange_end_input(&s->x);
	if (s->head != NULL)
		exchange_begin(&s->x, s->h->conn, api_conn_client(s->h->conn), s->head->verb,
		               s->head->path);
	free(s->head);
	s->head = NULL;
}

static int on_begin_headers(nghttp2_session *, const nghttp2_frame *, void *http2)
{
	((struct http2 *)http2)->head = (struct http2_head){0};
	return 0;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t value_len, uint8_t, void *http2)
{
	struct http2 *h = http2;

	if (http2_head_add(&h->head, (const char *)name, name_len, (const char *)value, value_len))
		return 0;
	(void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
	                                NGHTTP2_ENHANCE_YOUR_CALM);
	return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static int on_data(nghttp2_session *session, uint8_t, int32_t id, const uint8_t *p, size_t n,
                   void *http2)
{
	struct stream *s = find_stream(http2, id);

	(void)nghttp2_session_consume_connection(session, n);
	if (s != NULL && !s->x.is_ended) {
		s->progress_ms = s->h->now_ms;
		exchange_add_input(&s->x, p, n);
	}
	return 0;
}

static int on_frame_received(nghttp2_session *, const nghttp2_frame *frame, void *http2)
{
	struct stream *s;

	if (frame->hd.type == NGHTTP2_SETTINGS && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0)
		DL_FOREACH (((struct http2 *)http2)->streams, s)
			/* The client has acknowledged our SETTINGS, which shrink each stream's window. So check the
			 * windows again. */
			mark_changed(&s->x);
	if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
		begin_request(http2, frame->hd.stream_id);
	else if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)
		return 0;
	s = find_stream(http2, frame->hd.stream_id);
	if (s == NULL || s->is_reset)
		return 0;
	if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
		end_request(s);
	else if (frame->hd.type == NGHTTP2_DATA)
		/* The data has used up part of the stream's window, which may have to be opened again. */
		mark_changed(&s->x);
	return 0;
}

static int on_stream_closed(nghttp2_session *session, int32_t id, uint32_t, void *http2)
{
	struct stream *s = find_stream(http2, id);

	if (s != NULL) {
		(void)nghttp2_session_set_stream_user_data(session, id, NULL);
		free_stream(http2, s);
	}
	return 0;
}

size_t http2_count_queued_frames(const struct http2 *h)
{
	return nghttp2_session_get_outbound_queue_size(h->session);
}

bool http2_has_streams(const struct http2 *h)
{
	return h->n_streams > 0;
}

bool http2_wants_input(const struct http2 *h)
{
	return !h->has_failed && http2_count_queued_frames(h) < INPUT_FRAMES_MAX;
}

static void give_up(struct http2 *h, uint32_t code)
{
	h->has_failed = true;
	(void)nghttp2_session_terminate_session(h->session, code);
}

void http2_receive(struct http2 *h, const void *p, size_t n, bool is_blocked)
{
	size_t queued = http2_count_queued_frames(h);
	int rc;

	h->now_ms = clock_mono_ms();
	rc = http2_filter_receive(&h->filter, h->session, p, n, h->now_ms);
	if (rc == NGHTTP2_ERR_BAD_CLIENT_MAGIC)
		give_up(h, NGHTTP2_PROTOCOL_ERROR);
	else if (rc < 0 ||
	         (is_blocked && http2_count_queued_frames(h) > queued + BLOCKED_FRAMES_MAX))
		give_up(h, NGHTTP2_ENHANCE_YOUR_CALM);
}

/* ---- flow control ---- */

static void open_window(struct stream *s)
{
	nghttp2_session *session = s->h->session;
	/* The bytes that the client may still send. This is negative if the client has sent more before it learned the
	 * size of the window. */
	int32_t window = nghttp2_session_get_stream_effective_local_window_size(session, s->id) -
	                 nghttp2_session_get_stream_effective_recv_data_length(session, s->id);
	int32_t missing = (int32_t)exchange_missing_bytes(&s->x);

	if (exchange_has_message(&s->x) || exchange_must_wait(&s->x) ||
	    window >= MAX(missing, (int32_t)EXCHANGE_WINDOW_BYTES / 2))
		return;
	(void)nghttp2_submit_window_update(session, NGHTTP2_FLAG_NONE, s->id,
	                                   MAX(missing, (int32_t)EXCHANGE_WINDOW_BYTES) - window);
	/* Restart the stream's timeout, because the client may have been waiting for the window to open. */
	s->progress_ms = s->h->now_ms;
}

/* ---- answers ---- */

static ssize_t read_answer(nghttp2_session *session, int32_t id, uint8_t *out, size_t bytes_max,
                           uint32_t *flags, nghttp2_data_source *source, void *http2)
{
	struct stream *s = source->ptr;
	size_t n = exchange_read(&s->x, out, bytes_max);

	if (n > 0)
		s->progress_ms = ((struct http2 *)http2)->now_ms;
	if (s->x.is_aborted || s->is_reset)
		/* Send no more data; RST_STREAM will close the stream. */
		return NGHTTP2_ERR_DEFERRED;
	if (!s->x.is_ended || exchange_has_unsent(&s->x))
		return n > 0 ? (ssize_t)n : NGHTTP2_ERR_DEFERRED;
	*flags |= NGHTTP2_DATA_FLAG_EOF;
	if (s->x.head.is_grpc) {
		*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
		if (http2_submit_trailers(session, id, &s->x) != 0)
			return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	}
	return (ssize_t)n;
}

static void begin_answer(struct stream *s)
{
	const nghttp2_data_provider body = {.source.ptr = s, .read_callback = read_answer};
	bool is_empty = s->omits_body || (s->x.is_ended && !exchange_has_unsent(&s->x));

	s->has_begun = true;
	s->progress_ms = s->h->now_ms;
	if (http2_submit_head(s->h->session, s->id, &s->x, is_empty ? NULL : &body) != 0)
		reset_stream(s, NGHTTP2_INTERNAL_ERROR);
}

/* Close the stream's exchange if it was aborted or its answer is sent. Unlike submitting frames, this does not wait for
 * space in nghttp2's queue. */
static void close_if_over(struct stream *s)
{
	struct exchange *x = &s->x;

	/* The reset code tells the client what to do. After REFUSED_STREAM, gRPC's libraries retry the request. After
	 * INTERNAL_ERROR, etcd's clients resume a watch, and know that a change may have been made. */
	if (x->is_aborted)
		reset_stream(s, x->is_repeatable ? NGHTTP2_REFUSED_STREAM : NGHTTP2_INTERNAL_ERROR);
	else if (x->is_ended && !exchange_has_unsent(x))
		exchange_close(x);
}

static void submit_frames(struct stream *s)
{
	const struct exchange *x = &s->x;

	if (s->is_reset) {
		if (!s->has_submitted_reset)
			(void)nghttp2_submit_rst_stream(s->h->session, NGHTTP2_FLAG_NONE, s->id,
			                                s->reset_code);
		s->has_submitted_reset = true;
		return;
	}
	if (!x->input_ended && !x->is_ended)
		open_window(s);
	if (s->has_begun)
		(void)nghttp2_session_resume_data(s->h->session, s->id);
	else if (x->has_output || x->is_stream || x->is_ended)
		begin_answer(s);
}

static bool has_room_for_streams(const struct http2 *h)
{
	return http2_count_queued_frames(h) < STREAM_FRAMES_MAX;
}

static void submit_changes(struct http2 *h)
{
	for (;;) {
		struct stream *s;

		if ((s = h->changed) != NULL) {
			unmark_changed(h, s);
			close_if_over(s);
			if (s->prev_waiting == NULL)
				DL_APPEND2(h->waiting, s, prev_waiting, next_waiting);
		} else if ((s = h->waiting) != NULL && has_room_for_streams(h)) {
			unmark_waiting(h, s);
			submit_frames(s);
		} else {
			return;
		}
	}
}

/* If the answer is complete but the client is still sending its request, reset the stream to stop it (RFC 9113,
 * 8.1). */
static int on_frame_sent(nghttp2_session *, const nghttp2_frame *frame, void *http2)
{
	struct stream *s;

	if ((frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) ||
	    (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
		return 0;
	s = find_stream(http2, frame->hd.stream_id);
	if (s != NULL && !s->x.input_ended)
		reset_stream(s, NGHTTP2_NO_ERROR);
	return 0;
}

bool http2_send(struct http2 *h, struct buf *out, size_t bytes)
{
	h->now_ms = clock_mono_ms();
	for (;;) {
		const uint8_t *frame;
		ssize_t n;

		submit_changes(h);
		if (out->len >= bytes)
			return !h->has_failed;
		n = nghttp2_session_mem_send(h->session, &frame);
		if (n == 0 && h->waiting != NULL && has_room_for_streams(h))
			/* nghttp2 returned no data, but it dropped the frames of canceled streams. So its queue has
			 * space again for the streams in h->waiting. */
			continue;
		if (n <= 0)
			return n == 0 && !h->has_failed &&
			       (nghttp2_session_want_read(h->session) != 0 ||
			        nghttp2_session_want_write(h->session) != 0);
		buf_put(out, frame, (size_t)n);
	}
}

void http2_say_goodbye(struct http2 *h)
{
	(void)nghttp2_submit_goaway(h->session, NGHTTP2_FLAG_NONE,
	                            nghttp2_session_get_last_proc_stream_id(h->session),
	                            NGHTTP2_NO_ERROR, NULL, 0);
}

/* ---- timeouts ---- */

/* Whether the client has begun a request or a message, and must send the rest. */
static bool waits_for_client(const struct exchange *x)
{
	return !x->input_ended && !exchange_has_message(x) &&
	       (exchange_has_partial_message(x) || (!x->is_stream && !x->has_received));
}

static void check_stream_deadlines(struct stream *s, uint64_t now_ms)
{
	struct exchange *x = &s->x;
	bool is_late = s->deadline_ms != 0 && now_ms >= s->deadline_ms;
	uint64_t silent_ms = now_ms - MIN(s->progress_ms, now_ms);

	if (is_late && exchange_has_unsent(x))
		reset_stream(s, NGHTTP2_CANCEL);
	else if ((x->is_ended || exchange_has_unsent(x)) && silent_ms > API_CONN_IDLE_MS)
		exchange_abort(x);
	else if (is_late)
		exchange_refuse(x, API_DEADLINE, DEADLINE_TEXT);
	else if (exchange_is_waiting(x) ||
	         (!x->is_ended && !exchange_has_unsent(x) && !waits_for_client(x)))
		/* The node is not waiting for the client on this stream, so restart the idle timeout. */
		s->progress_ms = now_ms;
	else if (silent_ms > API_CONN_REQUEST_MS && waits_for_client(x))
		exchange_refuse(x, API_DEADLINE, "raftfs: the rest of the request did not arrive");
	if (s->deadline_ms != 0 && !is_late)
		api_conn_check_at(s->h->conn, s->deadline_ms);
}

void http2_check_deadlines(struct http2 *h, uint64_t now_ms)
{
	struct stream *s;

	DL_FOREACH (h->streams, s)
		check_stream_deadlines(s, now_ms);
}

/* ---- connections ---- */

static void *allocate(size_t size, void *)
{
	return mem_alloc(size);
}

static void deallocate(void *p, void *)
{
	spares_free(p);
}

static void *allocate_zeroed(size_t n, size_t size, void *)
{
	return n == 1 ? mem_zalloc(size) : mem_calloc(n, size);
}

static void *reallocate(void *p, size_t size, void *)
{
	return mem_realloc(p, size);
}

/* Create nghttp2's session. It copies the callbacks and the options, so they are freed here. These calls fail only if
 * memory runs out. */
static void create_session(struct http2 *h)
{
	nghttp2_mem memory = {NULL, allocate, deallocate, allocate_zeroed, reallocate};
	nghttp2_session_callbacks *callbacks;
	nghttp2_option *option;

	rfs_check(nghttp2_session_callbacks_new(&callbacks) == 0);
	nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame_received);
	nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
	rfs_check(nghttp2_option_new(&option) == 0);
	/* Turn off nghttp2's checks of the headers: etcd's clients put URLs and socket paths into :authority, which it
	 * would refuse. */
	nghttp2_option_set_no_http_messaging(option, 1);
	nghttp2_option_set_no_auto_window_update(option, 1);
	nghttp2_option_set_no_closed_streams(option, 1);
	/* Raise nghttp2's rate limit for RST_STREAM to that of http2_filter.h. Its default is lower. */
	nghttp2_option_set_stream_reset_rate_limit(option, HTTP2_RESETS_BURST,
	                                           HTTP2_RESETS_PER_SECOND);
	rfs_check(nghttp2_session_server_new3(&h->session, callbacks, h, option, &memory) == 0);
	nghttp2_session_callbacks_del(callbacks);
	nghttp2_option_del(option);
}

struct http2 *http2_new(struct api *a, struct api_conn *conn)
{
	static const nghttp2_settings_entry settings[] = {
	        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, CONN_STREAMS_MAX},
	        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, EXCHANGE_WINDOW_BYTES},
	        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HTTP2_HEAD_BYTES_MAX},
	        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
	};
	struct http2 *h = mem_alloc(sizeof(*h));

	*h = (struct http2){.api = a,
	                    .conn = conn,
	                    .filter = HTTP2_FILTER_INIT,
	                    .requests.budget = &a->requests};
	create_session(h);
	rfs_check(nghttp2_submit_settings(h->session, NGHTTP2_FLAG_NONE, settings,
	                                  sizeof(settings) / sizeof(settings[0])) == 0);
	rfs_check(nghttp2_session_set_local_window_size(h->session, NGHTTP2_FLAG_NONE, 0,
	                                                CONN_WINDOW_BYTES) == 0);
	return h;
}

void http2_free(struct http2 *h)
{
	if (h == NULL)
		return;
	while (h->streams != NULL)
		free_stream(h, h->streams);
	nghttp2_session_del(h->session);
	free(h);
}
