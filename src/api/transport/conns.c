/* Gives the connections their turns, and limits their number and their idle time. */
#include "conns.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../tls/stream.h"
#include "channel.h"
#include "conn.h"
#include "conn_priv.h"
#include "http2.h"

#define HANDSHAKES_MAX 256u
#define EVICT_MS       500u /* after this idle time, a connection makes room for a new one */
#define SWEEP_MS       1000u

/* ---- turns ---- */

static bool has_timed_out(const struct api_conn *c, uint64_t now_ms)
{
	const uint64_t silent_ms = now_ms - MIN(c->progress_ms, now_ms);

	if (c->state != STATE_HANDSHAKE && api_conn_has_unsent(c))
		return silent_ms > API_CONN_IDLE_MS;
	/* Clients of gRPC keep idle connections for days, and a request may wait long for the node.
	 * TCP notices if the client's host is gone. */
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
			api_conn_close(c);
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
		api_conn_receive(all->ready_handshakes);
	now_ns = clock_mono_ns();
	for (end_ns = now_ns + API_SLICE_NS; all->ready != NULL && now_ns < end_ns;
	     now_ns = clock_mono_ns())
		api_conn_receive(all->ready);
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
		api_conn_send(all->senders);
	if (all->senders != NULL || all->ready != NULL || all->ready_handshakes != NULL)
		api_wake(all->api, 0);
	else
		api_wake(all->api, all->sweep_ms - MIN(all->sweep_ms, now_ns / 1000000));
}

/* ---- the number of connections ---- */

/* When the connection may be closed to make room for another one. */
static uint64_t evictable_at_ms(const struct api_conn *c)
{
	const bool is_busy =
	        c->request != NULL || (c->http2 != NULL && http2_has_streams(c->http2));

	return c->progress_ms + (is_busy ? API_CONN_REQUEST_MS : EVICT_MS);
}

/* Close the connection in one of these states that is idle for the longest time. `states` has one
 * bit for each. false: none is idle. */
static bool close_idlest(struct api_conns *all, unsigned states)
{
	struct api_conn *idlest = NULL;

	for (struct api_conn *c = all->by_id; c != NULL; c = c->hh.next)
		if ((states & 1u << c->state) != 0 && c->queue == NULL && c->pins == 0 &&
		    (idlest == NULL || evictable_at_ms(c) < evictable_at_ms(idlest)))
			idlest = c;
	if (idlest == NULL || clock_mono_ms() < evictable_at_ms(idlest))
		return false;
	api_conn_close_politely(idlest);
	return true;
}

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

static void evict_conn(void *conn)
{
	api_conn_abort(conn);
}

static void use_address_as_author(struct api_conn *c, int fd)
{
	struct sockaddr_storage address = {0};
	socklen_t len = sizeof(address);

	if (getpeername(fd, (struct sockaddr *)&address, &len) == 0 && address.ss_family != AF_UNIX)
		(void)uv_ip_name((struct sockaddr *)&address, c->user.rights.author,
		                 sizeof(c->user.rights.author));
}

void api_conns_add(struct api_conns *all, int fd)
{
	struct api_conn *c = mem_alloc(sizeof(*c));

	*c = (struct api_conn){.all = all,
	                       .id = ++all->last_id,
	                       .user.rights.job = clock_random_u64() | 1,
	                       .client = channel_open(all->api->loop, fd, api_conn_mark_ready, c),
	                       .progress_ms = clock_mono_ms(),
	                       .unsent = {.evict = evict_conn, .ctx = c}};
	api_client_init(&c->user, all->api);
	all->count[STATE_HANDSHAKE]++;
	HASH_ADD(hh, all->by_id, id, sizeof(c->id), c);
	if (all->api->opts.tls != NULL) {
		c->tls = tls_stream_new(all->api->opts.tls, true);
		tls_stream_offer_http(c->tls);
	} else {
		use_address_as_author(c, fd);
		api_conn_set_state(c, STATE_OPENING);
	}
}

/* ---- all connections ---- */

void api_conns_close(struct api_conns *all, const char *key)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		if (key == NULL ||
		    (c->tls != NULL && strcmp(tls_stream_peer_key(c->tls), key) == 0))
			api_conn_close(c);
}

struct api_conns *api_conns_new(struct api *a)
{
	return mem_dup(&(struct api_conns){.api = a}, sizeof(struct api_conns));
}

void api_conns_free(struct api_conns *all)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		api_conn_close_politely(c);
	buf_free(&all->received);
	buf_free(&all->decrypted);
	buf_free(&all->produced);
	free(all);
}
