/* Moves bytes between clients and libmicrohttpd, and limits the number of connections. */
#include "conn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../base/hash.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "../roster/callers.h"
#include "../tls/managed.h"
#include "../tls/stream.h"
#include "channel.h"
#include "http.h"

#define HTTP_FILES     3u /* the client's socket and the socket pair */
#define HANDSHAKES_MAX 256u
/* Times without progress after which a connection is closed: */
#define EVICT_MS   500u    /* if a new connection needs the room */
#define REQUEST_MS 30000u  /* timeout during the TLS handshake or a request */
#define IDLE_MS    600000u /* after an answer */
#define SWEEP_MS   1000u

#define REFUSALS "messages about refused clients of the API"

enum conn_state {
	STATE_HANDSHAKE,
	STATE_HTTP,
	STATE_TAKEN_OVER,
	STATE_FINISHING, /* only the queued bytes are still sent */
	STATES,
};

struct api_conn {
	struct api_conns *all;
	uint64_t id;
	enum conn_state state;
	struct channel *client;
	struct channel *http;    /* only in STATE_HTTP */
	struct api_conn **owner; /* only in STATE_TAKEN_OVER */
	struct tls_stream *tls;  /* NULL: no encryption */
	struct api_rights rights;
	bool is_busy, input_ended;
	bool answered; /* bytes were sent since the last bytes were received */
	uint64_t progress_ms;
	struct budget_share unsent;
	struct api_conn **queue, *prev, *next; /* `queue` NULL: the connection is not ready */
	UT_hash_handle hh;
};

struct api_conns {
	struct api *api;
	struct api_conn *by_id;
	/* Handshakes are slow and anybody can begin one, so they must not delay the other queue. */
	struct api_conn *ready, *ready_handshakes;
	unsigned count[STATES];
	uint64_t last_id, sweep_ms;
	struct log_limit refusals;
};

/* ---- states ---- */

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

static void set_state(struct api_conn *c, enum conn_state state)
{
	if (c->http != NULL)
		api_http_notify(c->all->api->http);
	channel_close(c->http);
	c->http = NULL;
	if (c->owner != NULL)
		*c->owner = NULL;
	c->owner = NULL;
	c->all->count[c->state]--;
	c->all->count[state]++;
	c->state = state;
}

static void begin_http(struct api_conn *c)
{
	int fd = api_http_connect(c->all->api->http, c->id);

	set_state(c, fd >= 0 ? STATE_HTTP : STATE_FINISHING);
	if (fd >= 0)
		c->http = channel_open(c->all->api->loop, fd, mark_ready, c);
}

void api_conn_close(struct api_conn *c)
{
	if (c == NULL)
		return;
	set_state(c, STATE_FINISHING);
	c->all->count[STATE_FINISHING]--;
	unmark_ready(c);
	HASH_DEL(c->all->by_id, c);
	budget_set(&c->all->api->answers, &c->unsent, 0);
	channel_close(c->client);
	tls_stream_free(c->tls);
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
	c->rights = (struct api_rights){cert_caller(who, tls_stream_peer_key(c->tls)),
	                                .is_reader = who->role == CERT_READER};
	cert_author(who, tls_stream_peer_key(c->tls), tls_managed_roster(opts->tls),
	            c->rights.author);
	begin_http(c);
	return 0;
}

/* Replace the received `bytes` by their plain text. Returns false if the input has ended. */
static bool decrypt_input(struct api_conn *c, struct buf *bytes)
{
	struct rfs_err err = {0};
	struct buf plain = {0};
	int rc = tls_stream_take(c->tls, bytes->data, bytes->len, &plain, &err);

	buf_free(bytes);
	*bytes = plain;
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

/* Queue `bytes` for the client, and free them. */
static void queue_output(struct api_conn *c, struct buf *bytes)
{
	struct rfs_err err = {0};

	if (c->tls == NULL)
		channel_queue(c->client, bytes);
	else if (tls_stream_seal(c->tls, bytes, &err) == 0)
		channel_queue(c->client, tls_stream_out(c->tls));
	else
		channel_shut_down(c->client);
	buf_free(bytes);
	budget_set(&c->all->api->answers, &c->unsent, channel_queued(c->client));
}

/* ---- moving bytes ---- */

static void note_progress(struct api_conn *c, bool answered)
{
	if (c->state == STATE_HANDSHAKE) /* progress does not extend a handshake's timeout */
		return;
	c->progress_ms = clock_mono_ms();
	c->answered = answered;
}

static bool wants_input(const struct api_conn *c)
{
	return !c->input_ended && c->state != STATE_FINISHING && !api_conn_has_unsent(c) &&
	       (c->http == NULL || channel_queued(c->http) == 0);
}

static void receive_from_client(struct api_conn *c)
{
	struct buf bytes = {0};

	c->input_ended = !channel_receive(c->client, &bytes);
	if (bytes.len > 0 && c->tls != NULL)
		c->input_ended = !decrypt_input(c, &bytes);
	if (bytes.len > 0 && c->http != NULL) {
		channel_queue(c->http, &bytes);
		note_progress(c, false);
	}
	buf_free(&bytes);
	if (c->input_ended && c->http == NULL)
		set_state(c, STATE_FINISHING);
}

/* A client such as nc ends its output and then waits for the answer. libmicrohttpd would drop that
 * answer, so it learns of the end only after it has answered all complete requests. */
static void pass_on_end_of_input(struct api_conn *c)
{
	if (!api_http_work(c->all->api->http)) {
		mark_ready(c);
	} else if (!c->is_busy) {
		channel_shut_down(c->http);
		api_http_notify(c->all->api->http);
	}
}

void api_conn_set_busy(struct api_conn *c, bool is_busy)
{
	c->is_busy = is_busy;
	if (c->input_ended) {
		mark_ready(c);
		api_wake(c->all->api, 0);
	}
}

static void send_to_http(struct api_conn *c)
{
	(void)channel_flush(c->http); /* after an error, an answer may still be there to receive */
	api_http_notify(c->all->api->http);
	if (c->input_ended && !c->is_busy && channel_queued(c->http) == 0)
		pass_on_end_of_input(c);
}

/* Returns whether any bytes were received from libmicrohttpd. */
static bool receive_from_http(struct api_conn *c)
{
	struct buf bytes = {0};

	if (!channel_receive(c->http, &bytes))
		set_state(c, STATE_FINISHING);
	if (bytes.len == 0)
		return false;
	queue_output(c, &bytes);
	return true;
}

static void send_to_client(struct api_conn *c)
{
	ssize_t n = channel_flush(c->client);

	if (n < 0) {
		set_state(c, STATE_FINISHING);
	} else if (n > 0) {
		note_progress(c, true);
		budget_set(&c->all->api->answers, &c->unsent, channel_queued(c->client));
	}
}

static void move_bytes(struct api_conn *c)
{
	unmark_ready(c);
	if (wants_input(c))
		receive_from_client(c);
	if (c->http != NULL)
		send_to_http(c);
	if (c->http != NULL && !api_conn_has_unsent(c))
		(void)receive_from_http(c);
	send_to_client(c);
	channel_poll(c->client, wants_input(c));
	if (c->http != NULL)
		channel_poll(c->http, !api_conn_has_unsent(c));
	if (c->state == STATE_FINISHING && !api_conn_has_unsent(c))
		api_conn_close(c);
}

/* ---- sending directly ---- */

bool api_conn_take_over(struct api_conn *c, struct api_conn **owner)
{
	unsigned files_max = c->all->api->opts.files_max;

	if (c->all->count[STATE_TAKEN_OVER] + HTTP_FILES >= files_max - files_max / 4)
		return false;
	while (c->http != NULL && receive_from_http(c))
		; /* the rest of the previous answer */
	set_state(c, c->input_ended ? STATE_FINISHING : STATE_TAKEN_OVER);
	c->owner = owner;
	*owner = c;
	return true;
}

void api_conn_send(struct api_conn *c, struct buf *bytes)
{
	queue_output(c, bytes);
	mark_ready(c);
	api_wake(c->all->api, 0);
}

bool api_conn_has_unsent(const struct api_conn *c)
{
	return channel_queued(c->client) > 0;
}

void api_conn_finish(struct api_conn *c)
{
	set_state(c, STATE_FINISHING);
	mark_ready(c);
}

/* ---- all connections ---- */

static void evict_conn(void *conn)
{
	api_conn_close(conn);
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
	                       .client = channel_open(all->api->loop, fd, mark_ready, c),
	                       .progress_ms = clock_mono_ms(),
	                       .unsent = {.evict = evict_conn, .ctx = c}};
	all->count[STATE_HANDSHAKE]++;
	HASH_ADD(hh, all->by_id, id, sizeof(c->id), c);
	if (all->api->opts.tls != NULL) {
		c->tls = tls_stream_new(all->api->opts.tls, true);
	} else {
		use_address_as_author(c, fd);
		begin_http(c);
	}
}

/* Close the connection in this state that is idle for the longest time. false: none is idle. */
static bool close_idlest(struct api_conns *all, enum conn_state state)
{
	struct api_conn *idlest = NULL;

	for (struct api_conn *c = all->by_id; c != NULL; c = c->hh.next)
		if (c->state == state && c->queue == NULL &&
		    (idlest == NULL || c->progress_ms < idlest->progress_ms))
			idlest = c;
	if (idlest == NULL || clock_mono_ms() - idlest->progress_ms < EVICT_MS)
		return false;
	api_conn_close(idlest);
	return true;
}

bool api_conns_make_room(struct api_conns *all)
{
	unsigned direct = all->count[STATE_TAKEN_OVER];
	unsigned files = direct + HTTP_FILES * (HASH_COUNT(all->by_id) - direct);

	if (all->count[STATE_HANDSHAKE] >= HANDSHAKES_MAX)
		return close_idlest(all, STATE_HANDSHAKE);
	return files + HTTP_FILES <= all->api->opts.files_max ||
	       close_idlest(all, STATE_HANDSHAKE) || close_idlest(all, STATE_FINISHING) ||
	       close_idlest(all, STATE_HTTP);
}

static void close_timed_out(struct api_conns *all)
{
	uint64_t now_ms = clock_mono_ms();
	struct api_conn *c, *next;

	if (now_ms < all->sweep_ms)
		return;
	all->sweep_ms = now_ms + SWEEP_MS;
	HASH_ITER (hh, all->by_id, c, next) {
		bool is_idle = c->answered && !c->input_ended;

		if (c->state != STATE_TAKEN_OVER &&
		    now_ms - c->progress_ms > (is_idle ? IDLE_MS : REQUEST_MS))
			api_conn_close(c);
	}
}

void api_conns_work(struct api_conns *all)
{
	uint64_t end_ns;

	if (all->by_id == NULL)
		return;
	if (all->ready_handshakes != NULL)
		move_bytes(all->ready_handshakes);
	end_ns = clock_mono_ns() + API_SLICE_NS;
	while (all->ready != NULL && clock_mono_ns() < end_ns)
		move_bytes(all->ready);
	close_timed_out(all);
	api_wake(all->api, all->ready != NULL || all->ready_handshakes != NULL ? 0 : SWEEP_MS);
}

struct api_conn *api_conns_find(struct api_conns *all, uint64_t id)
{
	struct api_conn *c;

	HASH_FIND(hh, all->by_id, &id, sizeof(id), c);
	return c;
}

struct api_rights api_conn_rights(const struct api_conn *c)
{
	return c->rights;
}

void api_conn_log_refusal(struct api_conn *c, const char *why)
{
	struct rfs_err err = {0};
	const struct cert_name *who =
	        c != NULL && c->tls != NULL ? tls_stream_peer(c->tls, &err) : NULL;
	char name[CERT_URI_MAX];

	if (who == NULL || !log_limit_allows(&c->all->refusals, REFUSALS))
		return;
	cert_name_describe(who, name);
	log_info("etcd's API: refused a request of %s: %s", name, why);
}

void api_conns_close_revoked(struct api_conns *all, const char *key)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		if (c->tls != NULL && strcmp(tls_stream_peer_key(c->tls), key) == 0)
			api_conn_close(c);
}

struct api_conns *api_conns_new(struct api *a)
{
	return mem_dup(&(struct api_conns){.api = a}, sizeof(struct api_conns));
}

void api_conns_close_all(struct api_conns *all)
{
	struct api_conn *c, *next;

	HASH_ITER (hh, all->by_id, c, next)
		api_conn_close(c);
}
