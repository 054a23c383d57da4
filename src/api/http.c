/* Receives requests and sends answers through libmicrohttpd. */
#include "http.h"

#include <errno.h>
#include <microhttpd.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>
#include "../base/mem.h"
#include "../base/text.h"
#include "conn.h"
#include "methods.h"

#define BODY_BYTES_MAX     ((2u << 20) / 3 * 4) /* etcd's limit of 2 MiB, as base64 */
#define REQUESTS_BYTES_MAX (48u << 20)          /* all requests together */
/* Most clients read an answer only after they have sent the whole request. So the body of a refused
 * request is received and discarded, unless it is larger than this. */
#define DISCARDED_BYTES_MAX (128u << 20)
#define BLOCK_BYTES         16384u

struct api_http {
	struct api *api;
	struct MHD_Daemon *daemon; /* NULL until the first connection */
	bool has_work;
};

/* One request and its answer. libmicrohttpd suspends the connection while the call runs. */
struct exchange {
	struct MHD_Connection *connection;
	call_fn method; /* NULL: the answer is ready */
	uint64_t received_bytes;
	struct budget_share request;
	struct call call;
};

/* ---- answers ---- */

static ssize_t read_answer(void *exchange, uint64_t offset, char *out, size_t bytes_max)
{
	struct call *c = &((struct exchange *)exchange)->call;
	size_t n = answer_read(&c->answer, out, bytes_max);

	(void)offset;
	call_count_memory(c);
	return n > 0 ? (ssize_t)n : MHD_CONTENT_READER_END_OF_STREAM;
}

static struct MHD_Response *create_response(struct exchange *x)
{
	const uint64_t length = answer_size(&x->call.answer);

	return MHD_create_response_from_callback(length, BLOCK_BYTES, read_answer, x, NULL);
}

static enum MHD_Result send_answer(struct exchange *x)
{
	struct call *c = &x->call;
	struct MHD_Response *response;
	enum MHD_Result queued;

	if (c->error.code != API_OK) {
		answer_free(&c->answer);
		api_error_emit(&c->error, &c->answer.text.bytes);
		c->http_status = api_error_http_status(&c->error);
		c->is_plain_text = false;
	}
	response = create_response(x);
	if (response == NULL)
		return MHD_NO;
	(void)MHD_add_response_header(response, "Content-Type",
	                              c->is_plain_text ? "text/plain" : "application/json");
	queued = MHD_queue_response(x->connection, c->http_status, response);
	MHD_destroy_response(response);
	return queued;
}

/* ---- requests ---- */

static void discard_body(struct exchange *x)
{
	buf_free(&x->call.request);
	budget_set(&x->call.api->requests, &x->request, 0);
}

static void evict_body(void *exchange)
{
	struct exchange *x = exchange;

	api_error_translate(&x->call.error, RFS_EBUSYLIMIT);
	discard_body(x);
}

static void check_body_size(struct exchange *x, uint64_t bytes)
{
	if (bytes <= BODY_BYTES_MAX)
		return;
	api_error_set(&x->call.error, API_EXHAUSTED,
	              "raftfs: the request is too large: its body may have at most %u bytes",
	              BODY_BYTES_MAX);
	discard_body(x);
}

static enum MHD_Result receive_body(struct exchange *x, const char *data, size_t *n)
{
	struct call *c = &x->call;

	x->received_bytes += *n;
	check_body_size(x, x->received_bytes);
	if (c->error.code == API_OK) {
		buf_put(&c->request, data, *n);
		/* The oldest body is evicted first, even if its client still sends slowly. */
		budget_grow(&c->api->requests, &x->request, c->request.len);
		budget_enforce(&c->api->requests, REQUESTS_BYTES_MAX);
	}
	*n = 0;
	return x->received_bytes <= DISCARDED_BYTES_MAX ? MHD_YES : MHD_NO;
}

static const char *get_header(const struct exchange *x, const char *name)
{
	return MHD_lookup_connection_value(x->connection, MHD_HEADER_KIND, name);
}

static enum MHD_Result check_headers(struct exchange *x)
{
	const char *length = get_header(x, "Content-Length");
	uint64_t bytes = 0;

	if (get_header(x, "Origin") != NULL)
		api_error_set(&x->call.error, API_DENIED,
		              "raftfs: requests with an Origin header are refused, so that web "
		              "pages cannot use this API");
	if (length != NULL && text_to_number(length, &bytes))
		check_body_size(x, bytes);
	return bytes > DISCARDED_BYTES_MAX ? send_answer(x) : MHD_YES;
}

static void set_busy(const struct exchange *x, bool is_busy)
{
	struct api_conn *conn = api_conns_find(x->call.api->conns, x->call.conn_id);

	if (conn != NULL)
		api_conn_set_busy(conn, is_busy);
}

static void on_call_ended(void *exchange)
{
	struct exchange *x = exchange;

	x->method = NULL;
	discard_body(x);
	MHD_resume_connection(x->connection);
	api_http_notify(x->call.api->http);
}

static struct exchange *new_exchange(struct api *a, struct MHD_Connection *connection)
{
	const void *address =
	        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
	                ->client_addr;
	struct exchange *x = mem_zalloc(sizeof(*x));

	x->connection = connection;
	x->request = (struct budget_share){.evict = evict_body, .ctx = x};
	call_init(&x->call, a, get_le64(((const struct sockaddr_un *)address)->sun_path));
	return x;
}

/* libmicrohttpd calls this for the headers, for each part of the body, at the end of the body, and
 * again when the connection is resumed. */
static enum MHD_Result on_request(void *api, struct MHD_Connection *connection, const char *path,
                                  const char *verb, const char *version, const char *data,
                                  size_t *data_len, void **exchange)
{
	struct exchange *x = *exchange;

	if (x == NULL) {
		*exchange = x = new_exchange(api, connection);
		x->method = method_find(verb, path);
		x->call.is_http_1_0 = strcmp(version, MHD_HTTP_VERSION_1_0) == 0;
		return check_headers(x);
	}
	if (*data_len > 0)
		return receive_body(x, data, data_len);
	set_busy(x, true);
	if (x->method == NULL || x->call.error.code != API_OK)
		return send_answer(x);
	x->request.evict = NULL;
	MHD_suspend_connection(connection);
	call_start(&x->call, x->method, on_call_ended, x);
	return MHD_YES;
}

static void on_request_ended(void *unused, struct MHD_Connection *connection, void **exchange,
                             enum MHD_RequestTerminationCode why)
{
	struct exchange *x = *exchange;

	(void)unused;
	(void)connection;
	(void)why;
	if (x == NULL)
		return;
	discard_body(x);
	set_busy(x, false);
	call_free(&x->call);
	free(x);
	*exchange = NULL;
}

/* ---- libmicrohttpd ---- */

static struct MHD_Daemon *start_daemon(struct api *a)
{
	return MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME,
	                        0, NULL, NULL, on_request, a, MHD_OPTION_NOTIFY_COMPLETED,
	                        on_request_ended, NULL, MHD_OPTION_CONNECTION_LIMIT,
	                        a->opts.files_max, MHD_OPTION_END);
}

int api_http_connect(struct api_http *h, uint64_t conn_id)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int pair[2];

	if (h->daemon == NULL && (h->daemon = start_daemon(h->api)) == NULL)
		return -EIO;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
		return -errno;
	/* libmicrohttpd takes no context with a socket, so pass conn_id as the peer's address. */
	put_le64(address.sun_path, conn_id);
	if (MHD_add_connection(h->daemon, pair[1], (struct sockaddr *)&address, sizeof(address)) ==
	    MHD_YES)
		return pair[0];
	(void)close(pair[0]); /* libmicrohttpd has closed the other end */
	return -EIO;
}

void api_http_notify(struct api_http *h)
{
	h->has_work = true;
	api_wake(h->api, 0);
}

/* MHD_run() can leave events in the epoll descriptor. For example, libmicrohttpd 1.0 adds a new
 * connection only at the end of a run, and reads its request in the next one. */
static bool needs_another_run(struct MHD_Daemon *daemon)
{
	const union MHD_DaemonInfo *info = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD);
	struct pollfd events = {.fd = info->epoll_fd, .events = POLLIN};
	unsigned MHD_LONG_LONG wait_ms;

	return (MHD_get_timeout(daemon, &wait_ms) == MHD_YES && wait_ms == 0) ||
	       poll(&events, 1, 0) != 0;
}

bool api_http_work(struct api_http *h)
{
	uint64_t end_ns;

	if (!h->has_work)
		return true;
	end_ns = clock_mono_ns() + API_SLICE_NS;
	do {
		h->has_work = false;
		(void)MHD_run(h->daemon);
		if (needs_another_run(h->daemon))
			api_http_notify(h);
	} while (h->has_work && clock_mono_ns() < end_ns);
	return !h->has_work;
}

struct api_http *api_http_new(struct api *a)
{
	return mem_dup(&(struct api_http){.api = a}, sizeof(struct api_http));
}

void api_http_free(struct api_http *h)
{
	if (h->daemon != NULL)
		MHD_stop_daemon(h->daemon);
	free(h);
}
