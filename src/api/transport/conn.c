/* Moves the bytes of one connection between its client and its protocol. */
#include "conn_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../base/mem.h"
#include "../../roster/callers.h"
#include "../../tls/managed.h"
#include "../../tls/stream.h"
#include "channel.h"
#include "http.h"
#include "http2.h"

#define SEND_BYTES (128u << 10) /* of one connection in one turn */

#define REFUSALS "messages about refused clients of the API"

/* ---- queues and states ---- */

static void mark_ready(void *conn)
{
	struct api_conn *c = conn;

	if (c->queue != NULL)
		return;
	c->queue = c->state == STATE_HANDSHAKE ? &c->all->ready_handshakes : &c->all->ready;
	DL_APPEND(*c->queue, c);
}

static void unmark_ready(struct api_conn *c)
{
	if (c->queue != NULL)
		DL_DELETE(*c->queue, c);
	c->queue = NULL;
}

void api_conn_has_output(struct api_conn *c)
{
	if (c->prev_sender == NULL)
		DL_APPEND2(c->all->senders, c, prev_sender, next_sender);
}

static void unmark_sender(struct api_conn *c)
{
	if (c->prev_sender != NULL)
		DL_DELETE2(c->all->senders, c, prev_sender, next_sender);
	c->prev_sender = NULL;
}

static void set_state(struct api_conn *c, enum conn_state state)
{
	if (c->http != NULL)
		api_http_notify(c->all->api->http);
	channel_close(c->http);
	c->http = NULL;
	c->all->count[c->state]--;
	c->all->count[state]++;
	c->state = state;
}

static void close_exchanges(struct api_conn *c)
{
	if (c->request != NULL)
		api_http_cancel(c->request);
	http2_free(c->http2);
	c->request = NULL;
	c->http2 = NULL;
}

void api_conn_close(struct api_conn *c)
{
	set_state(c, STATE_FINISHING);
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

void api_conn_abort(struct api_conn *c)
{
	set_state(c, STATE_FINISHING);
	channel_drop_queue(c->client);
	api_conn_has_output(c);
}

static bool has_unsent(const struct api_conn *c)
{
	return channel_queued(c->client) > 0;
}

static void note_progress(struct api_conn *c, bool answered)
{
	if (c->state == STATE_HANDSHAKE) /* progress does not extend a handshake's timeout */
		return;
	c->progress_ms = clock_mono_ms();
	c->answered = answered;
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
	c->rights =
	        (struct api_rights){cert_caller(who, tls_stream_peer_key(c->tls)),
	                            .is_reader = who->role == CERT_READER, .job = c->rights.job};
	cert_author(who, tls_stream_peer_key(c->tls), tls_managed_roster(opts->tls),
	            c->rights.author);
	set_state(c, STATE_OPENING);
	return 0;
}

/* Append the plain text of `bytes` to `plain`. Returns false if the input has ended. */
static bool decrypt_input(struct api_conn *c, const struct buf *bytes, struct buf *plain)
{
	struct rfs_err err = {0};
	int rc = tls_stream_take(c->tls, bytes->data, bytes->len, plain, &err);

	channel_queue(c->client, tls_stream_out(c->tls));
	if (rc == 0 && c->state == STATE_HANDSHAKE && tls_stream_is_ready(c->tls))
		rc = admit_client(c, &err);
	if (rc != 0 && rc != -EPIPE) {
		if (log_limit_allows(&c->all->refusals, REFUSALS))
			log_warn("etcd's API: refused a client: %s", err.msg);
		set_state(c, STATE_FINISHING);
	}
	return rc == 0;
}

/* ---- sending to the client ---- */

static void note_sent(struct api_conn *c, ssize_t n)
{
	if (n < 0)
		set_state(c, STATE_FINISHING);
	if (n > 0)
		note_progress(c, true);
	if (n != 0 || c->unsent.bytes == 0)
		budget_set(&c->all->api->answers, &c->unsent, channel_queued(c->client));
}

/* Empties `bytes`. */
static void send_to_client(struct api_conn *c, struct buf *bytes)
{
	struct rfs_err err = {0};

	if (bytes->len == 0)
		return;
	if (c->tls == NULL) {
		note_sent(c, channel_send(c->client, bytes->data, bytes->len));
	} else if (tls_stream_seal(c->tls, bytes, &err) == 0) {
		channel_queue(c->client, tls_stream_out(c->tls));
		note_sent(c, channel_flush(c->client));
	} else {
		set_state(c, STATE_FINISHING);
	}
	buf_clear(bytes);
}

/* Send the output of HTTP/2, or of a stream of HTTP/1. */
static void send_produced(struct api_conn *c)
{
	struct buf *out = &c->all->produced;
	size_t bytes = has_unsent(c) ? 0 : SEND_BYTES;
	bool goes_on = c->state == STATE_HTTP2 ? http2_send(c->http2, out, bytes)
	                                       : api_http_send_stream(c->request, out, bytes);
	bool has_more = out->len >= SEND_BYTES;

	send_to_client(c, out);
	if (!goes_on || c->input_ended)
		set_state(c, STATE_FINISHING);
	else if (has_more && !has_unsent(c))
		mark_ready(c); /* continues in the next turn, after the input of others */
}

/* ---- libmicrohttpd ---- */

/* A client such as nc ends its output and then waits for the answer. libmicrohttpd would drop that
 * answer, so it learns of the end only after it has answered all complete requests. */
static void pass_on_end_of_input(struct api_conn *c)
{
	if (!api_http_work(c->all->api->http)) {
		mark_ready(c);
	} else if (c->http != NULL && c->request == NULL) {
		channel_shut_down(c->http);
		api_http_notify(c->all->api->http);
	}
}

void api_conn_set_request(struct api_conn *c, struct http_request *request)
{
	c->request = request;
	if (c->input_ended)
		mark_ready(c);
}

static void send_to_http(struct api_conn *c)
{
	(void)channel_flush(c->http); /* after an error, an answer may still be there to receive */
	api_http_notify(c->all->api->http);
	if (c->input_ended && c->request == NULL && channel_queued(c->http) == 0)
		pass_on_end_of_input(c);
}

/* Returns whether any bytes were received from libmicrohttpd. */
static bool receive_from_http(struct api_conn *c)
{
	struct buf *bytes = &c->all->produced;

	if (!channel_receive(c->http, bytes))
		set_state(c, STATE_FINISHING);
	if (bytes->len == 0)
		return false;
	api_http_notify(c->all->api->http); /* its socket has room again */
	send_to_client(c, bytes);
	return true;
}

bool api_conn_take_over(struct api_conn *c)
{
	if (!api_conn_pin(c))
		return false;
	while (c->http != NULL && receive_from_http(c))
		; /* the rest of the previous answer */
	if (c->state == STATE_HTTP)
		set_state(c, STATE_TAKEN_OVER);
	return true;
}

/* ---- receiving from the client ---- */

static void begin_http(struct api_conn *c)
{
	int fd = api_http_connect(c->all->api->http, c->id);

	set_state(c, fd >= 0 ? STATE_HTTP : STATE_FINISHING);
	if (fd >= 0)
		c->http = channel_open(c->all->api->loop, fd, mark_ready, c);
}

static void choose_protocol(struct api_conn *c)
{
	size_t n = strlen(HTTP2_PREFACE_START);

	if (memcmp(c->opening.data, HTTP2_PREFACE_START, MIN(n, c->opening.len)) != 0) {
		begin_http(c);
	} else if (c->opening.len >= n) {
		set_state(c, STATE_HTTP2);
		c->http2 = http2_new(c->all->api->http2, c);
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
		http2_receive(c->http2, bytes->data, bytes->len, has_unsent(c));
	if (c->state != STATE_OPENING)
		buf_free(&c->opening);
	note_progress(c, false);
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
		set_state(c, STATE_FINISHING);
}

static bool wants_input(const struct api_conn *c)
{
	if (c->input_ended || c->state == STATE_FINISHING)
		return false;
	if (c->state == STATE_HTTP2) /* a long answer must not delay the other streams */
		return http2_wants_input(c->http2);
	return !has_unsent(c) && (c->http == NULL || channel_queued(c->http) == 0);
}

/* ---- turns ---- */

void api_conn_receive(struct api_conn *c)
{
	unmark_ready(c);
	if (wants_input(c))
		receive_from_client(c);
	if (c->http != NULL)
		send_to_http(c);
	api_conn_has_output(c);
}

void api_conn_send(struct api_conn *c)
{
	note_sent(c, channel_flush(c->client));
	if (c->state == STATE_HTTP2 || c->state == STATE_TAKEN_OVER)
		send_produced(c);
	else if (c->http != NULL && !has_unsent(c))
		(void)receive_from_http(c);
	if (c->state == STATE_FINISHING)
		close_exchanges(c);
	unmark_sender(c);
	channel_poll(c->client, wants_input(c));
	if (c->http != NULL)
		channel_poll(c->http, !has_unsent(c));
	if (c->state == STATE_FINISHING && !has_unsent(c))
		api_conn_close(c);
}

void api_conn_close_politely(struct api_conn *c)
{
	if (c->state == STATE_HTTP2) {
		http2_say_goodbye(c->http2);
		note_sent(c, channel_flush(c->client));
	}
	if (c->state == STATE_HTTP2)
		send_produced(c);
	api_conn_close(c);
}

/* ---- the client ---- */

static void evict_conn(void *conn)
{
	api_conn_abort(conn);
}

static void use_address_as_author(struct api_conn *c, int fd)
{
	struct sockaddr_storage address = {0};
	socklen_t len = sizeof(address);

	if (getpeername(fd, (struct sockaddr *)&address, &len) == 0 && address.ss_family != AF_UNIX)
		(void)uv_ip_name((struct sockaddr *)&address, c->rights.author,
		                 sizeof(c->rights.author));
}

void api_conns_add(struct api_conns *all, int fd)
{
	struct api_conn *c = mem_alloc(sizeof(*c));

	*c = (struct api_conn){.all = all,
	                       .id = ++all->last_id,
	                       .rights.job = clock_random_u64() | 1,
	                       .client = channel_open(all->api->loop, fd, mark_ready, c),
	                       .progress_ms = clock_mono_ms(),
	                       .unsent = {.evict = evict_conn, .ctx = c}};
	all->count[STATE_HANDSHAKE]++;
	HASH_ADD(hh, all->by_id, id, sizeof(c->id), c);
	if (all->api->opts.tls != NULL) {
		c->tls = tls_stream_new(all->api->opts.tls, true);
		tls_stream_offer_http(c->tls);
	} else {
		use_address_as_author(c, fd);
		set_state(c, STATE_OPENING);
	}
}

const struct api_rights *api_conn_rights(const struct api_conn *c)
{
	return &c->rights;
}

void api_conn_log_refusal(struct api_conn *c, const char *why)
{
	struct rfs_err err = {0};
	const struct cert_name *who = c->tls != NULL ? tls_stream_peer(c->tls, &err) : NULL;
	char name[CERT_URI_MAX];

	if (who == NULL || !log_limit_allows(&c->all->refusals, REFUSALS))
		return;
	cert_name_describe(who, name);
	log_info("etcd's API: refused a request of %s: %s", name, why);
}
