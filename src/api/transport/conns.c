/* Gives the connections their turns, and limits their number and their idle time. */
#include "conn_priv.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../tls/stream.h"
#include "http2.h"

#define HTTP_FILES     3u /* the client's socket and the socket pair */
#define HANDSHAKES_MAX 256u
#define EVICT_MS       500u /* after this idle time, a connection makes room for a new one */
#define SWEEP_MS       1000u
#define SWEEP_MIN_MS   50u /* between two checks of deadlines */

/* ---- turns ---- */

void api_conn_check_at(struct api_conn *c, uint64_t ms)
{
	c->all->sweep_ms = MIN(c->all->sweep_ms, MAX(ms, c->all->swept_ms + SWEEP_MIN_MS));
}

static bool has_timed_out(const struct api_conn *c, uint64_t now_ms)
{
	bool is_idle = c->answered && !c->input_ended;

	/* Clients of gRPC keep idle connections for days. TCP notices if their host is gone. */
	if (c->state == STATE_TAKEN_OVER || c->state == STATE_HTTP2)
		return false;
	return now_ms - c->progress_ms > (is_idle ? API_CONN_IDLE_MS : API_CONN_REQUEST_MS);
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

/* Close the connection in one of these states that is idle for the longest time. `states` has one
 * bit for each. false: none is idle. */
static bool close_idlest(struct api_conns *all, unsigned states)
{
	struct api_conn *idlest = NULL;

	for (struct api_conn *c = all->by_id; c != NULL; c = c->hh.next)
		if ((states & 1u << c->state) != 0 && c->queue == NULL && c->pins == 0 &&
		    (idlest == NULL || c->progress_ms < idlest->progress_ms))
			idlest = c;
	if (idlest == NULL || clock_mono_ms() - idlest->progress_ms < EVICT_MS)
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

/* ---- all connections ---- */

struct api_conn *api_conns_find(struct api_conns *all, uint64_t id)
{
	struct api_conn *c;

	HASH_FIND(hh, all->by_id, &id, sizeof(id), c);
	return c != NULL && c->state == STATE_HTTP ? c : NULL;
}

void api_conns_close_revoked(struct api_conns *all, const char *key)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		if (c->tls != NULL && strcmp(tls_stream_peer_key(c->tls), key) == 0)
			api_conn_close(c);
}

void api_conns_close_all(struct api_conns *all)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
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
