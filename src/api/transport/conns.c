/* Moves bytes between the clients' sockets and the HTTP/1 and HTTP/2 code. The connections are served round-robin, so
 * that none can starve the others. Also limits the number of connections and their idle time. */
#include "conns.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "../../roster/callers.h"
#include "../../tls/managed.h"
#include "../../tls/stream.h"
#include "../exchange/exchange_priv.h"
#include "channel.h"
#include "conn.h"
#include "conn_priv.h"
#include "http.h"
#include "http2.h"
#include "unavailable.h"

/* The maximum number of bytes that one connection sends in one turn of the event loop. */
#define SEND_BYTES     (128u << 10)
#define HANDSHAKES_MAX 256u
/* A connection that is idle for this long may be closed to make room for a new one. */
#define EVICT_MS 500u
#define SWEEP_MS 1000u

/* ---- queues and states ---- */

static void unmark_ready(struct api_conn *c)
{
	if (c->queue != NULL)
		DL_DELETE(*c->queue, c);
	c->queue = NULL;
}

static void unmark_sender(struct api_conn *c)
{
	if (c->prev_sender != NULL)
		DL_DELETE2(c->all->senders, c, prev_sender, next_sender);
	c->prev_sender = NULL;
}

static void close_exchanges(struct api_conn *c)
{
	if (c->request != NULL)
		api_http_cancel(c->request);
	http2_free(c->http2);
	c->request = NULL;
	c->http2 = NULL;
}

static void close_conn(struct api_conn *c)
{
	api_conn_set_state(c, STATE_FINISHING);
	close_exchanges(c);
	c->all->count[STATE_FINISHING]--;
	unmark_ready(c);
	unmark_sender(c);
	HASH_DEL(c->all->by_id, c);
	budget_set(&c->all->api->answers, &c->unsent, 0);
	channel_close(c->client);
	tls_stream_free(c->tls);
	buf_free(&c->opening);
	free(c);
}

/* ---- TLS ---- */

static int admit_client(struct api_conn *c, struct rfs_err *err)
{
	const struct api_opts *opts = &c->all->api->opts;
	const struct cert_name *who = tls_stream_peer(c->tls, err);

	if (who == NULL || tls_stream_admit(c->tls, opts->tls, err) != 0)
		return err->code;
	if (strcmp(who->cluster, opts->config->name) != 0)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "the client's certificate is for another cluster, %s",
		                   who->cluster);
	if (who->is_witness)
		return rfs_err_set(err, RFS_EIDENTITY, CERT_WITNESS_REFUSAL);
	c->user.rights = (struct api_rights){cert_caller(who, tls_stream_peer_key(c->tls)),
	                                     .is_reader = who->role == CERT_READER,
	                                     .job = c->user.rights.job};
	cert_author(who, tls_stream_peer_key(c->tls), tls_managed_roster(opts->tls),
	            c->user.rights.author);
	cert_name_describe(who, c->user.name);
	api_conn_set_state(c, STATE_OPENING);
	return 0;
}

static void log_failed_handshake(const struct api_conn *c, const char *cause)
{
	struct log_repeats *repeats = &c->all->failed_handshakes;
	const char *client = c->address[0] != '\0' ? c->address : "the local socket";
	const uint64_t now_ms = clock_mono_ms();

	if (log_repeats_has(repeats, client, cause, now_ms)) {
		log_debug("etcd's API: refused a connection from %s: %s", client, cause);
	} else if (log_limit_allows(&c->all->api->refusals, API_REFUSALS)) {
		log_repeats_add(repeats, client, cause, now_ms);
		log_warn("etcd's API: refused a connection from %s: %s", client, cause);
	}
}

/* Decrypt `bytes` from the client, and append the result to `plain`. Returns false if the input has ended. */
static bool decrypt_input(struct api_conn *c, const struct buf *bytes, struct buf *plain)
{
	struct rfs_err err = {0};
	int rc = tls_stream_take(c->tls, bytes->data, bytes->len, plain, &err);

	channel_queue(c->client, tls_stream_out(c->tls));
	if (rc == 0 && c->state == STATE_HANDSHAKE && tls_stream_is_ready(c->tls))
		rc = admit_client(c, &err);
	if (rc != 0 && rc != -EPIPE) {
		log_failed_handshake(c, err.msg);
		api_conn_set_state(c, STATE_FINISHING);
	}
	return rc == 0;
}

/* ---- sending to the client ---- */

/* Send the output that does not come from libmicrohttpd: HTTP/2 frames, or a streamed HTTP/1 answer. */
static void send_produced(struct api_conn *c)
{
	struct buf *out = &c->all->produced;
	size_t bytes = api_conn_has_unsent(c) ? 0 : SEND_BYTES;
	bool goes_on = c->state == STATE_HTTP2 ? http2_send(c->http2, out, bytes)
	                                       : api_http_send_stream(c->request, out, bytes);
	bool has_more = out->len >= SEND_BYTES;

	api_conn_send_bytes(c, out);
	if (!goes_on || c->input_ended)
		api_conn_set_state(c, STATE_FINISHING);
	else if (has_more && !api_conn_has_unsent(c))
		/* Send the rest in the next turn of the event loop, after the other connections' input. */
		api_conn_mark_ready(c);
}

/* ---- libmicrohttpd ---- */

/* A client such as nc shuts down its side of the socket, and then waits for the answer. libmicrohttpd would drop that
 * answer when it sees the shutdown. So forward the shutdown only after libmicrohttpd has answered all complete
 * requests. */
static void pass_on_end_of_input(struct api_conn *c)
{
	if (!api_http_work(c->all->api)) {
		api_conn_mark_ready(c);
	} else if (c->http != NULL && c->request == NULL) {
		channel_shut_down(c->http);
		api_conns_wake_http(c->all->api);
	}
}

static void send_to_http(struct api_conn *c)
{
	/* Ignore a failed write: libmicrohttpd may still have an answer for the client. */
	(void)channel_flush(c->http);
	api_conns_wake_http(c->all->api);
	if (c->input_ended && c->request == NULL && channel_queued(c->http) == 0)
		pass_on_end_of_input(c);
}

/* ---- receiving from the client ---- */

static void begin_http(struct api_conn *c)
{
	int fd = api_http_connect(c->all->api, c->id);

	api_conn_set_state(c, fd >= 0 ? STATE_HTTP : STATE_FINISHING);
	if (fd >= 0)
		c->http = channel_open(c->all->api->loop, fd, api_conn_mark_ready, c);
}

static void refuse_client(struct api_conn *c, const char *reason)
{
	struct buf answer = {0};

	if (!unavailable_answer(&c->opening, reason, &answer))
		return;
	api_conn_send_bytes(c, &answer);
	api_conn_set_state(c, STATE_FINISHING);
	buf_free(&answer);
}

static void choose_protocol(struct api_conn *c)
{
	const char *refusal = c->all->refusal;
	size_t n = strlen(HTTP2_PREFACE_START);

	if (refusal != NULL) {
		refuse_client(c, refusal);
	} else if (memcmp(c->opening.data, HTTP2_PREFACE_START, MIN(n, c->opening.len)) != 0) {
		begin_http(c);
	} else if (c->opening.len >= n) {
		api_conn_set_state(c, STATE_HTTP2);
		c->http2 = http2_new(c->all->api, c);
	}
}

static void pass_to_protocol(struct api_conn *c, const struct buf *bytes)
{
	if (c->state == STATE_OPENING) {
		buf_put(&c->opening, bytes->data, bytes->len);
		bytes = &c->opening;
		choose_protocol(c);
	}
	if (c->state == STATE_HTTP)
		(void)channel_send(c->http, bytes->data, bytes->len);
	else if (c->state == STATE_HTTP2)
		http2_receive(c->http2, bytes->data, bytes->len, api_conn_has_unsent(c));
	if (c->state != STATE_OPENING)
		buf_free(&c->opening);
	api_conn_note_progress(c, false);
}

static void receive_from_client(struct api_conn *c)
{
	struct buf *bytes = &c->all->received;

	buf_clear(bytes);
	c->input_ended = !channel_receive(c->client, bytes);
	if (bytes->len > 0 && c->tls != NULL) {
		bytes = &c->all->decrypted;
		buf_clear(bytes);
		c->input_ended = !decrypt_input(c, &c->all->received, bytes);
	}
	if (bytes->len > 0)
		pass_to_protocol(c, bytes);
	if (c->input_ended && (c->state == STATE_HANDSHAKE || c->state == STATE_OPENING))
		api_conn_set_state(c, STATE_FINISHING);
}

static bool wants_input(const struct api_conn *c)
{
	if (c->input_ended || c->state == STATE_FINISHING)
		return false;
	/* With HTTP/2, keep reading while output is unsent, so that a long answer does not delay the other streams. */
	if (c->state == STATE_HTTP2)
		return http2_wants_input(c->http2);
	if (c->request != NULL && exchange_is_waiting(c->request))
		return false;
	return !api_conn_has_unsent(c) && (c->http == NULL || channel_queued(c->http) == 0);
}

/* ---- receiving and sending for one connection ---- */

static void receive_turn(struct api_conn *c)
{
	unmark_ready(c);
	if (wants_input(c))
		receive_from_client(c);
	if (c->http != NULL)
		send_to_http(c);
	api_conn_has_output(c);
}

/* Send what the connection has queued. This may close and free `c`. */
static void send_turn(struct api_conn *c)
{
	const ssize_t flushed = channel_flush(c->client);

	if (flushed > 0)
		api_client_note_progress(&c->user);
	api_conn_note_sent(c, flushed);
	if (c->state == STATE_HTTP2 || c->state == STATE_TAKEN_OVER)
		send_produced(c);
	else if (c->http != NULL && !api_conn_has_unsent(c))
		(void)api_conn_pass_on_http(c);
	if (c->input_ended && c->request != NULL && c->request->may_wait_long &&
	    !c->request->is_ended)
		api_conn_set_state(c, STATE_FINISHING);
	if (c->state == STATE_FINISHING)
		close_exchanges(c);
	unmark_sender(c);
	channel_poll(c->client, wants_input(c));
	if (c->http != NULL)
		channel_poll(c->http, !api_conn_has_unsent(c));
	if (c->state == STATE_FINISHING && !api_conn_has_unsent(c))
		close_conn(c);
}

/* Close the connection. An HTTP/2 client is first sent GOAWAY, if the socket's send buffer has space for it. */
static void close_politely(struct api_conn *c)
{
	if (c->state == STATE_HTTP2) {
		http2_say_goodbye(c->http2);
		api_conn_note_sent(c, channel_flush(c->client));
	}
	if (c->state == STATE_HTTP2)
		send_produced(c);
	close_conn(c);
}

/* ---- receiving and sending for all connections ---- */

static bool has_timed_out(const struct api_conn *c, uint64_t now_ms)
{
	const uint64_t silent_ms = now_ms - MIN(c->progress_ms, now_ms);

	if (c->state != STATE_HANDSHAKE && api_conn_has_unsent(c))
		return silent_ms > API_CONN_IDLE_MS;
	/* These connections never time out. gRPC clients keep idle connections for days, and a request may wait long
	 * for the node. TCP notices if the client's host is gone. */
	if (c->state == STATE_TAKEN_OVER || c->state == STATE_HTTP2 ||
	    (c->request != NULL && !c->input_ended))
		return false;
	return silent_ms >
	       (c->answered && !c->input_ended ? API_CONN_IDLE_MS : API_CONN_REQUEST_MS);
}

static void check_deadlines(struct api_conns *all, uint64_t now_ms)
{
	struct api_conn *c, *next;

	all->swept_ms = now_ms;
	all->sweep_ms = now_ms + SWEEP_MS;
	HASH_ITER (hh, all->by_id, c, next) {
		if (has_timed_out(c, now_ms))
			close_conn(c);
		else if (c->state == STATE_HTTP2)
			http2_check_deadlines(c->http2, now_ms);
	}
}

void api_conns_receive(struct api_conns *all)
{
	uint64_t now_ns, end_ns;

	if (all->by_id == NULL)
		return;
	if (all->ready_handshakes != NULL)
		receive_turn(all->ready_handshakes);
	now_ns = clock_mono_ns();
	for (end_ns = now_ns + API_SLICE_NS; all->ready != NULL && now_ns < end_ns;
	     now_ns = clock_mono_ns())
		receive_turn(all->ready);
	if (now_ns / 1000000 >= all->sweep_ms)
		check_deadlines(all, now_ns / 1000000);
}

void api_conns_send(struct api_conns *all)
{
	uint64_t now_ns, end_ns;

	if (all->by_id == NULL)
		return;
	now_ns = clock_mono_ns();
	for (end_ns = now_ns + API_SLICE_NS; all->senders != NULL && now_ns < end_ns;
	     now_ns = clock_mono_ns())
		send_turn(all->senders);
	if (all->senders != NULL || all->ready != NULL || all->ready_handshakes != NULL)
		api_wake(all->api, 0);
	else
		api_wake(all->api, all->sweep_ms - MIN(all->sweep_ms, now_ns / 1000000));
}

/* ---- the number of connections ---- */

/* Returns the time from which the connection may be closed to make room for another one. */
static uint64_t evictable_at_ms(const struct api_conn *c)
{
	const bool is_busy =
	        c->request != NULL || (c->http2 != NULL && http2_has_streams(c->http2));

	return c->progress_ms + (is_busy ? API_CONN_REQUEST_MS : EVICT_MS);
}

/* Close the connection that has been idle longest, among those whose state is in the bit mask `states`. Returns false
 * if none has been idle long enough. */
static bool close_idlest(struct api_conns *all, unsigned states)
{
	struct api_conn *idlest = NULL;

	for (struct api_conn *c = all->by_id; c != NULL; c = c->hh.next)
		if ((states & 1u << c->state) != 0 && c->queue == NULL && c->pins == 0 &&
		    (idlest == NULL || evictable_at_ms(c) < evictable_at_ms(idlest)))
			idlest = c;
	if (idlest == NULL || clock_mono_ms() < evictable_at_ms(idlest))
		return false;
	close_politely(idlest);
	return true;
}

/* Whether the API has enough file descriptors for another connection. Its largest share of descriptors (node/files.c)
 * allows about 8,000 connections, or 2,700 with HTTP/1. */
static bool has_files_for_another(const struct api_conns *all)
{
	unsigned direct = all->count[STATE_TAKEN_OVER] + all->count[STATE_HTTP2];

	return direct + HTTP_FILES * (HASH_COUNT(all->by_id) - direct + 1) <=
	       all->api->opts.files_max;
}

bool api_conns_make_room(struct api_conns *all)
{
	if (all->count[STATE_HANDSHAKE] >= HANDSHAKES_MAX)
		return close_idlest(all, 1u << STATE_HANDSHAKE);
	while (!has_files_for_another(all))
		if (!close_idlest(all, 1u << STATE_HANDSHAKE) &&
		    !close_idlest(all, 1u << STATE_FINISHING) &&
		    !close_idlest(all, 1u << STATE_OPENING | 1u << STATE_HTTP | 1u << STATE_HTTP2))
			return false;
	return true;
}

/* ---- new connections ---- */

static void find_address(struct api_conn *c, int fd)
{
	struct sockaddr_storage address = {0};
	socklen_t len = sizeof(address);

	if (getpeername(fd, (struct sockaddr *)&address, &len) == 0 && address.ss_family != AF_UNIX)
		(void)uv_ip_name((struct sockaddr *)&address, c->address, sizeof(c->address));
}

void api_conns_add(struct api_conns *all, int fd)
{
	struct api_conn *c = mem_alloc(sizeof(*c));

	*c = (struct api_conn){.all = all,
	                       .id = ++all->last_id,
	                       .user.rights.job = clock_random_u64() | 1,
	                       .client = channel_open(all->api->loop, fd, api_conn_mark_ready, c),
	                       .progress_ms = clock_mono_ms(),
	                       .unsent = {.evict = api_conn_abort, .ctx = c}};
	api_client_init(&c->user, all->api);
	find_address(c, fd);
	all->count[STATE_HANDSHAKE]++;
	HASH_ADD(hh, all->by_id, id, sizeof(c->id), c);
	if (all->api->opts.tls != NULL) {
		c->tls = tls_stream_new(all->api->opts.tls, true);
		tls_stream_offer_http(c->tls);
	} else {
		(void)snprintf(c->user.rights.author, sizeof(c->user.rights.author), "%s",
		               c->address);
		api_conn_set_state(c, STATE_OPENING);
	}
}

/* ---- all connections ---- */

void api_conns_close(struct api_conns *all, const char *key)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		if (c->tls != NULL && strcmp(tls_stream_peer_key(c->tls), key) == 0)
			close_conn(c);
}

void api_conns_set_refusal(struct api_conns *all, const char *reason)
{
	struct api_conn *c, *next;

	all->refusal = reason;
	if (reason == NULL)
		return;
	HASH_ITER (hh, all->by_id, c, next)
		if (c->state != STATE_HANDSHAKE && c->state != STATE_OPENING)
			close_conn(c);
}

struct api_conns *api_conns_new(struct api *a)
{
	return mem_dup(&(struct api_conns){.api = a}, sizeof(struct api_conns));
}

void api_conns_free(struct api_conns *all)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		close_politely(c);
	buf_free(&all->received);
	buf_free(&all->decrypted);
	buf_free(&all->produced);
	free(all);
}
