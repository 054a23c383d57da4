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
#include "../exchange/exchange_priv.h"
#include "channel.h"
#include "conn.h"
#include "http.h"
#include "http2.h"

#define SEND_BYTES (128u << 10) /* of one connection in one turn */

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

void api_conn_close(struct api_conn *c)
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

/* Append the plain text of `bytes` to `plain`. Returns false if the input has ended. */
static bool decrypt_input(struct api_conn *c, const struct buf *bytes, struct buf *plain)
{
	struct rfs_err err = {0};
	int rc = tls_stream_take(c->tls, bytes->data, bytes->len, plain, &err);

	channel_queue(c->client, tls_stream_out(c->tls));
	if (rc == 0 && c->state == STATE_HANDSHAKE && tls_stream_is_ready(c->tls))
		rc = admit_client(c, &err);
	if (rc != 0 && rc != -EPIPE) {
		if (log_limit_allows(&c->all->api->refusals, API_REFUSALS))
			log_warn("etcd's API: refused a client: %s", err.msg);
		api_conn_set_state(c, STATE_FINISHING);
	}
	return rc == 0;
}

/* ---- sending to the client ---- */

/* Send the output of HTTP/2, or of a stream of HTTP/1. */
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
		api_conn_mark_ready(c); /* continues in the next turn, after the input of others */
}

/* ---- libmicrohttpd ---- */

/* A client such as nc ends its output and then waits for the answer. libmicrohttpd would drop that
 * answer, so it learns of the end only after it has answered all complete requests. */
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
	(void)channel_flush(c->http); /* after an error, an answer may still be there to receive */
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

static void choose_protocol(struct api_conn *c)
{
	size_t n = strlen(HTTP2_PREFACE_START);

	if (memcmp(c->opening.data, HTTP2_PREFACE_START, MIN(n, c->opening.len)) != 0) {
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
	if (c->state == STATE_HTTP2) /* a long answer must not delay the other streams */
		return http2_wants_input(c->http2);
	if (c->request != NULL && exchange_is_waiting(c->request))
		return false;
	return !api_conn_has_unsent(c) && (c->http == NULL || channel_queued(c->http) == 0);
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
		api_conn_close(c);
}

void api_conn_close_politely(struct api_conn *c)
{
	if (c->state == STATE_HTTP2) {
		http2_say_goodbye(c->http2);
		api_conn_note_sent(c, channel_flush(c->client));
	}
	if (c->state == STATE_HTTP2)
		send_produced(c);
	api_conn_close(c);
}
