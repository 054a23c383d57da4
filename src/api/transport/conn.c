/* The state and the output of one connection. This file knows neither of the two protocols. */
#include "conn.h"

#include <sys/param.h>
#include <utlist.h>
#include "../../tls/stream.h"
#include "channel.h"
#include "conn_priv.h"

#define SWEEP_MIN_MS 50u /* between two checks of deadlines */

/* ---- queues and states ---- */

struct api_client *api_conn_client(struct api_conn *c)
{
	return &c->user;
}

void api_conn_mark_ready(void *conn)
{
	struct api_conn *c = conn;

	if (c->queue != NULL)
		return;
	c->queue = c->state == STATE_HANDSHAKE ? &c->all->ready_handshakes : &c->all->ready;
	DL_APPEND(*c->queue, c);
}

void api_conn_has_output(struct api_conn *c)
{
	if (c->prev_sender == NULL)
		DL_APPEND2(c->all->senders, c, prev_sender, next_sender);
}

void api_conn_check_at(struct api_conn *c, uint64_t ms)
{
	c->all->sweep_ms = MIN(c->all->sweep_ms, MAX(ms, c->all->swept_ms + SWEEP_MIN_MS));
}

void api_conns_wake_http(struct api *a)
{
	a->http_has_work = true;
	api_wake(a, 0);
}

void api_conn_set_state(struct api_conn *c, enum conn_state state)
{
	if (c->http != NULL)
		api_conns_wake_http(c->all->api);
	channel_close(c->http);
	c->http = NULL;
	c->all->count[c->state]--;
	c->all->count[state]++;
	c->state = state;
}

void api_conn_abort(void *conn)
{
	struct api_conn *c = conn;

	api_conn_set_state(c, STATE_FINISHING);
	channel_drop_queue(c->client);
	api_conn_has_output(c);
}

bool api_conn_pin(struct api_conn *c)
{
	unsigned files_max = c->all->api->opts.files_max;

	if (c->pins == 0 && c->all->n_pinned + HTTP_FILES >= files_max - files_max / 4)
		return false;
	if (c->pins++ == 0)
		c->all->n_pinned++;
	return true;
}

void api_conn_unpin(struct api_conn *c)
{
	if (--c->pins == 0)
		c->all->n_pinned--;
}

/* ---- sending to the client ---- */

bool api_conn_has_unsent(const struct api_conn *c)
{
	return channel_queued(c->client) > 0;
}

void api_conn_note_progress(struct api_conn *c, bool answered)
{
	if (c->state == STATE_HANDSHAKE) /* progress does not extend a handshake's timeout */
		return;
	c->progress_ms = clock_mono_ms();
	c->answered = answered;
}

void api_conn_note_sent(struct api_conn *c, ssize_t n)
{
	if (n < 0)
		api_conn_set_state(c, STATE_FINISHING);
	if (n > 0)
		api_conn_note_progress(c, true);
	if (n != 0 || c->unsent.bytes == 0)
		budget_set(&c->all->api->answers, &c->unsent, channel_queued(c->client));
}

void api_conn_send_bytes(struct api_conn *c, struct buf *bytes)
{
	struct rfs_err err = {0};

	if (bytes->len == 0)
		return;
	if (c->tls == NULL) {
		api_conn_note_sent(c, channel_send(c->client, bytes->data, bytes->len));
	} else if (tls_stream_seal(c->tls, bytes, &err) == 0) {
		channel_queue(c->client, tls_stream_out(c->tls));
		api_conn_note_sent(c, channel_flush(c->client));
	} else {
		api_conn_set_state(c, STATE_FINISHING);
	}
	buf_clear(bytes);
}

/* ---- libmicrohttpd ---- */

struct api_conn *api_conns_find(struct api_conns *all, uint64_t id)
{
	struct api_conn *c;

	HASH_FIND(hh, all->by_id, &id, sizeof(id), c);
	return c != NULL && c->state == STATE_HTTP ? c : NULL;
}

void api_conn_set_request(struct api_conn *c, struct exchange *request)
{
	c->request = request;
	c->progress_ms = clock_mono_ms();
	if (c->input_ended)
		api_conn_mark_ready(c);
}

bool api_conn_pass_on_http(struct api_conn *c)
{
	struct buf *bytes = &c->all->produced;

	if (!channel_receive(c->http, bytes))
		api_conn_set_state(c, STATE_FINISHING);
	if (bytes->len == 0)
		return false;
	api_conns_wake_http(c->all->api); /* its socket has room again */
	api_conn_send_bytes(c, bytes);
	return true;
}

bool api_conn_take_over(struct api_conn *c)
{
	if (!api_conn_pin(c))
		return false;
	while (c->http != NULL && api_conn_pass_on_http(c))
		; /* the rest of the previous answer */
	if (c->state == STATE_HTTP)
		api_conn_set_state(c, STATE_TAKEN_OVER);
	return true;
}
