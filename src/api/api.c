/* Starts and stops the parts of the API, and lets each of them work in each turn of the loop. */
#include "exchange/api_priv.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../base/mem.h"
#include "methods/backups.h"
#include "methods/call.h"
#include "transport/conn.h"
#include "transport/http.h"
#include "transport/http2.h"
#include "transport/listener.h"
#include "methods/methods.h"
#include "methods/streams.h"

/* ---- the replica ---- */

struct store *api_store(const struct api *a)
{
	return replica_store(a->opts.replica);
}

raft_index api_applied(const struct api *a)
{
	return store_applied(api_store(a)).index;
}

bool api_knows_leader(const struct api *a)
{
	const struct raft *raft = replica_raft(a->opts.replica);
	const struct raft_status st = raft_get_status(raft);

	return st.leader != 0 && raft_conf_is_member(raft_get_conf(raft), st.id);
}

void api_emit_header(const struct api *a, struct emitter *e, raft_index revision)
{
	const struct raft_status st = raft_get_status(replica_raft(a->opts.replica));
	const char *cluster = a->opts.config->name;
	/* A restored cluster is another one for clients, which would refuse its lower term. */
	uint64_t id = XXH3_64bits_withSeed(cluster, strlen(cluster), store_epoch(api_store(a)));
	const size_t header = emit_begin(e, 1, "header");

	emit_number(e, 1, "cluster_id", id & INT64_MAX);
	emit_number(e, 2, "member_id", st.id);
	emit_number(e, 3, "revision", revision);
	emit_number(e, 4, "raft_term", st.term);
	emit_end(e, header);
}

/* ---- turns ---- */

/* The timer only wakes the loop. The node then calls api_work(). */
static void on_wake(uv_timer_t *t)
{
	(void)t;
}

void api_wake(struct api *a, uint64_t ms)
{
	if (!uv_is_active((uv_handle_t *)&a->wake) || ms < uv_timer_get_due_in(&a->wake))
		(void)uv_timer_start(&a->wake, on_wake, ms, 0);
}

void api_work(struct api *a)
{
	api_listener_work(a->tcp);
	api_listener_work(a->local);
	if (replica_refuses_reads(a->opts.replica)) /* the clients then use another node */
		api_conns_close_all(a->conns);
	api_conns_receive(a->conns);
	(void)api_http_work(a->http); /* receives requests */
	calls_work(a->calls);
	api_backups_work(a);
	streams_work(a->streams);
	(void)api_http_work(a->http); /* sends answers */
	http2_server_work(a->http2);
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
	api_conns_close_revoked(a->conns, key);
}

/* ---- start and stop ---- */

struct api *api_new(uv_loop_t *loop, const struct api_opts *opts)
{
	struct api *a = mem_alloc(sizeof(*a));

	*a = (struct api){.loop = loop,
	                  .opts = *opts,
	                  .refs = 1,
	                  .buffers.is_strict = true,
	                  .begin_method = method_begin,
	                  .wake.data = a};
	(void)uv_timer_init(loop, &a->wake);
	a->conns = api_conns_new(a);
	a->http = api_http_new(a);
	a->http2 = http2_server_new(a);
	a->calls = calls_new(a);
	a->streams = streams_new(a);
	return a;
}

int api_listen(struct api *a, struct rfs_err *err)
{
	if (a->opts.tls == NULL)
		a->local = api_listener_open_local(a);
	return a->opts.self->api_port != 0 ? api_listener_open_tcp(&a->tcp, a, err) : 0;
}

void api_unref(void *api)
{
	struct api *a = api;

	if (--a->refs > 0)
		return;
	a->opts.stopped(a->opts.ctx);
	free(a);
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
	api_http_free(a->http);
	http2_server_free(a->http2);
	streams_free(a->streams);
	calls_free(a->calls);
	uv_close((uv_handle_t *)&a->wake, on_wake_closed);
}
