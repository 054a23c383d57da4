/* The checks for probes and load balancers. They need no right. */
#include <microhttpd.h>
#include "methods.h"

#define HEALTH_TIMEOUT_MS 1000u

/* ---- HTTP ---- */

static void read_with_majority(struct call *c, call_fn next)
{
	c->timeout_ms = HEALTH_TIMEOUT_MS;
	call_read(c, next);
}

static void answer_health(struct call *c)
{
	buf_printf(&c->answer.text.bytes, "{\"health\":\"%s\"}",
	           c->result.err == 0 ? "true" : "false");
	if (c->result.err != 0)
		exchange_set_http_status(c->exchange, MHD_HTTP_SERVICE_UNAVAILABLE, false);
}

void method_health(struct call *c)
{
	if (exchange_head(c->exchange)->is_serializable)
		answer_health(c);
	else
		read_with_majority(c, answer_health);
}

/* A node that cannot serve its own data closes its connections, so any answer proves that it can. */
void method_live(struct call *c)
{
	exchange_set_http_status(c->exchange, MHD_HTTP_OK, true);
	buf_printf(&c->answer.text.bytes, "ok\n");
}

static void answer_ready(struct call *c)
{
	struct api_error why = {0};

	if (c->result.err == 0) {
		method_live(c);
		return;
	}
	api_error_translate(&why, c->result.err);
	exchange_set_http_status(c->exchange, MHD_HTTP_SERVICE_UNAVAILABLE, true);
	buf_printf(&c->answer.text.bytes, "[-]linearizable_read failed: %s\n", why.text);
}

void method_ready(struct call *c)
{
	read_with_majority(c, answer_ready);
}

/* ---- grpc.health.v1.Health ---- */

enum serving_status { SERVING = 1, SERVICE_UNKNOWN = 3 };

/* Like etcd, a node knows only the empty name, and serves also without a leader. */
static enum serving_status find_status(struct call *c)
{
	return body_bytes(body_next(&c->body), 1, "service").len == 0 ? SERVING : SERVICE_UNKNOWN;
}

void method_health_check(struct call *c)
{
	if (find_status(c) == SERVING)
		emit_number(&c->answer.text, 1, "status", SERVING);
	else
		api_error_set(&c->error, API_NOT_FOUND, "unknown service");
}

/* The status never changes, so the stream stays open without a handler. */
void method_health_watch(struct call *c)
{
	emit_number(&c->answer.text, 1, "status", find_status(c));
	if (c->error.code != API_OK || !call_begin_stream(c))
		return;
	exchange_send(c->exchange, &c->answer.text.bytes);
	exchange_attach(call_hand_over(c), NULL, NULL);
}
