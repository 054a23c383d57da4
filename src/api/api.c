/* Starts and stops the parts of the API, and lets each of them work in each turn of the loop. */
#include "api.h"

#include "../base/mem.h"
#include "../replica/refusal.h"
#include "methods/backups.h"
#include "methods/call.h"
#include "transport/conns.h"
#include "transport/http.h"
#include "transport/listener.h"
#include "methods/streams.h"
#include "service.h"

/* ---- turns ---- */

void api_work(struct api *a)
{
	if (a->local_retry_ms != 0 && clock_mono_ms() >= a->local_retry_ms)
		a->local = api_listener_open_local(a);
	api_listener_work(a->tcp);
	api_listener_work(a->local);
	api_conns_set_refusal(a->conns, refusal_reason(a->opts.replica));
	api_conns_receive(a->conns);
	(void)api_http_work(a); /* receives requests */
	api_service_work(a);
	(void)api_http_work(a); /* sends answers */
	api_conns_send(a->conns);
}

void api_take_reply(struct api *a, const struct wire_message *m)
{
	if (m->type == FRAME_REPLY && !streams_take_reply(a->streams, m->reply))
		calls_take_reply(a->calls, m->reply);
	else if (m->type == FRAME_BACKUP_PART)
		api_backups_take_part(a, m->backup_part);
}

void api_close_revoked(struct api *a, const char *key)
{
	api_conns_close(a->conns, key);
}

/* ---- start and stop ---- */

struct api *api_new(uv_loop_t *loop, const struct api_opts *opts)
{
	struct api *a = mem_zalloc(sizeof(*a));

	api_use_loop(a, loop);
	api_service_start(a, opts);
	a->conns = api_conns_new(a);
	return a;
}

int api_listen(struct api *a, struct rfs_err *err)
{
	if (a->opts.tls == NULL)
		a->local = api_listener_open_local(a);
	return a->opts.self->api_port != 0 ? api_listener_open_tcp(&a->tcp, a, err) : 0;
}

static void on_wake_closed(uv_handle_t *h)
{
	api_unref(h->data);
}

void api_stop(struct api *a)
{
	api_listener_close(a->tcp);
	api_listener_close(a->local);
	api_conns_free(a->conns);
	api_http_stop(a);
	api_service_stop(a);
	uv_close((uv_handle_t *)&a->wake, on_wake_closed);
}
