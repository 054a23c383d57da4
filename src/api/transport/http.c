/* Receives requests and sends answers through libmicrohttpd. */
#include "http.h"

#include <errno.h>
#include <microhttpd.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/text.h"
#include "conn.h"
#include "../exchange/exchange.h"
#include "../exchange/exchange_priv.h"

/* Most clients read an answer only after they have sent the whole request. So the body of a refused
 * request is received and discarded, unless it is larger than this. */
#define DISCARDED_BYTES_MAX (128u << 20)
#define BLOCK_BYTES         16384u

/* libmicrohttpd suspends the connection while the body waits for memory, and from the end of the
 * body until there is an answer. A request is freed when neither libmicrohttpd nor the client's connection refers to it. */
struct http_request {
	struct exchange x;                 /* must be first */
	struct MHD_Connection *connection; /* NULL: libmicrohttpd has finished with the request */
	struct budget_account requests;
	uint64_t received_bytes;
	bool is_http_1_0, is_suspended, is_canceled;
};

/* ---- answers ---- */

static ssize_t read_answer(void *request, uint64_t, char *out, size_t bytes_max)
{
	struct http_request *r = request;
	size_t n = exchange_read(&r->x, out, bytes_max);

	if (r->is_canceled || r->x.is_aborted)
		return MHD_CONTENT_READER_END_WITH_ERROR;
	return n > 0 ? (ssize_t)n : MHD_CONTENT_READER_END_OF_STREAM;
}

static enum MHD_Result send_answer(struct http_request *r)
{
	uint64_t bytes = exchange_unsent_bytes(&r->x);
	struct MHD_Response *response = MHD_create_response_from_callback(
	        bytes == ANSWER_UNKNOWN_BYTES ? MHD_SIZE_UNKNOWN : bytes, BLOCK_BYTES, read_answer,
	        r, NULL);
	enum MHD_Result queued;

	if (response == NULL)
		return MHD_NO;
	(void)MHD_add_response_header(response, "Content-Type", exchange_content_type(&r->x));
	queued = MHD_queue_response(r->connection, r->x.http_status, response);
	MHD_destroy_response(response);
	return queued;
}

static void resume_request(struct http_request *r)
{
	if (!r->is_suspended)
		return;
	r->is_suspended = false;
	MHD_resume_connection(r->connection);
	api_conns_wake_http(r->x.head.api);
}

static void on_exchange_changed(struct exchange *x)
{
	if (x->conn == NULL)
		return;
	resume_request((struct http_request *)x);
	if (x->is_aborted)
		api_conn_abort(x->conn);
	else
		api_conn_has_output(x->conn);
	if (!x->input_ended) { /* the body has waited for memory */
		api_conn_set_request(x->conn, NULL);
		x->conn = NULL;
	}
}

/* ---- streams ---- */

static bool begin_stream(struct exchange *x)
{
	if (!api_conn_take_over(x->conn))
		return false;
	x->is_chunked = !((struct http_request *)x)->is_http_1_0;
	buf_printf(&x->out, "HTTP/1.1 200 OK\r\nContent-Type: %s\r\nConnection: close\r\n%s\r\n",
	           exchange_content_type(x), x->is_chunked ? "Transfer-Encoding: chunked\r\n" : "");
	return true;
}

bool api_http_send_stream(struct exchange *x, struct buf *out, size_t bytes)
{
	while (out->len < bytes && exchange_has_unsent(x))
		out->len += exchange_read(x, buf_reserve(out, BLOCK_BYTES), BLOCK_BYTES);
	if (!x->is_ended || exchange_has_unsent(x))
		return true;
	if (x->is_chunked && !x->is_aborted)
		buf_printf(out, "0\r\n\r\n");
	return false;
}

/* ---- requests ---- */

static struct http_request *new_request(struct api *a, struct MHD_Connection *connection,
                                        const char *version)
{
	static const struct exchange_transport transport = {begin_stream, on_exchange_changed};
	struct http_request *r = mem_alloc(sizeof(*r));

	*r = (struct http_request){.connection = connection,
	                           .requests.budget = &a->requests,
	                           .is_http_1_0 = strcmp(version, MHD_HTTP_VERSION_1_0) == 0};
	exchange_init(&r->x, a, &transport, &r->requests);
	return r;
}

static void free_request(struct http_request *r)
{
	exchange_free(&r->x);
	free(r);
}

static const char *get_header(const struct http_request *r, const char *name)
{
	return MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, name);
}

static enum MHD_Result check_headers(struct http_request *r)
{
	const char *length = get_header(r, "Content-Length");
	uint64_t bytes;

	if (length == NULL || !text_to_number(length, &bytes))
		bytes = 0;
	exchange_check_body(&r->x, get_header(r, "Origin") != NULL, bytes);
	return bytes > DISCARDED_BYTES_MAX ? send_answer(r) : MHD_YES;
}

static struct api_conn *find_conn(const struct http_request *r)
{
	const void *address =
	        MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
	                ->client_addr;

	return api_conns_find(r->x.head.api->conns,
	                      get_le64(((const struct sockaddr_un *)address)->sun_path));
}

static enum MHD_Result suspend_request(struct http_request *r)
{
	r->is_suspended = true;
	MHD_suspend_connection(r->connection);
	return MHD_YES;
}

static enum MHD_Result receive_body(struct http_request *r, const char *data, size_t *n)
{
	r->received_bytes += *n;
	exchange_add_input(&r->x, data, *n);
	*n = 0;
	if (!exchange_must_wait(&r->x))
		return r->received_bytes <= DISCARDED_BYTES_MAX ? MHD_YES : MHD_NO;
	if ((r->x.conn = find_conn(r)) == NULL)
		return MHD_NO;
	api_conn_set_request(r->x.conn, &r->x);
	return suspend_request(r);
}

static enum MHD_Result take_parameter(void *head, enum MHD_ValueKind, const char *name,
                                      const char *value)
{
	((struct exchange_head *)head)->query |=
	        exchange_query_bit(name, value != NULL ? value : "");
	return MHD_YES;
}

static enum MHD_Result begin_request(struct http_request *r, const char *verb, const char *path)
{
	struct api_conn *conn = find_conn(r);

	if (conn == NULL)
		return MHD_NO;
	api_conn_set_request(conn, &r->x);
	(void)MHD_get_connection_values(r->connection, MHD_GET_ARGUMENT_KIND, take_parameter,
	                                &r->x.head);
	exchange_end_input(&r->x);
	exchange_begin(&r->x, conn, api_conn_client(conn), verb, path);
	if (r->x.is_stream || r->x.is_aborted)
		return MHD_NO;
	if (r->x.is_ended)
		return send_answer(r);
	return suspend_request(r);
}

/* libmicrohttpd calls this for the headers, for each part of the body, at the end of the body, and
 * again when the connection is resumed. */
static enum MHD_Result on_request(void *api, struct MHD_Connection *connection, const char *path,
                                  const char *verb, const char *version, const char *data,
                                  size_t *data_len, void **request)
{
	struct http_request *r = *request;

	if (r == NULL) {
		*request = r = new_request(api, connection, version);
		return check_headers(r);
	}
	if (r->is_suspended) /* libmicrohttpd goes on with the chunks that it has already read */
		return MHD_YES;
	if (*data_len > 0)
		return receive_body(r, data, data_len);
	if (!r->x.input_ended)
		return begin_request(r, verb, path);
	return r->x.is_stream || r->x.is_aborted || r->is_canceled ? MHD_NO : send_answer(r);
}

static void on_request_ended(void *, struct MHD_Connection *connection, void **request,
                             enum MHD_RequestTerminationCode)
{
	struct http_request *r = *request;

	(void)connection;
	*request = NULL;
	if (r == NULL)
		return;
	r->connection = NULL;
	if (r->x.is_stream && !r->is_canceled)
		return;
	if (r->x.conn != NULL)
		api_conn_set_request(r->x.conn, NULL);
	free_request(r);
}

void api_http_cancel(struct exchange *x)
{
	struct http_request *r = (struct http_request *)x;

	if (x->is_stream)
		api_conn_unpin(x->conn);
	r->is_canceled = true;
	exchange_close(x);
	resume_request(r);
	if (r->connection == NULL)
		free_request(r);
}

/* ---- libmicrohttpd ---- */

static struct MHD_Daemon *start_daemon(struct api *a)
{
	return MHD_start_daemon(MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME,
	                        0, NULL, NULL, on_request, a, MHD_OPTION_NOTIFY_COMPLETED,
	                        on_request_ended, NULL, MHD_OPTION_CONNECTION_LIMIT,
	                        a->opts.files_max, MHD_OPTION_END);
}

int api_http_connect(struct api *a, uint64_t conn_id)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int pair[2];

	if (a->http == NULL && (a->http = start_daemon(a)) == NULL)
		return -EIO;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
		return -errno;
	/* libmicrohttpd takes no context with a socket, so pass conn_id as the peer's address. */
	put_le64(address.sun_path, conn_id);
	if (MHD_add_connection(a->http, pair[1], (struct sockaddr *)&address, sizeof(address)) ==
	    MHD_YES)
		return pair[0];
	(void)close(pair[0]); /* libmicrohttpd has closed the other end */
	return -EIO;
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

bool api_http_work(struct api *a)
{
	uint64_t end_ns;

	if (!a->http_has_work)
		return true;
	end_ns = clock_mono_ns() + API_SLICE_NS;
	do {
		a->http_has_work = false;
		(void)MHD_run(a->http);
		if (needs_another_run(a->http))
			api_conns_wake_http(a);
	} while (a->http_has_work && clock_mono_ns() < end_ns);
	return !a->http_has_work;
}

void api_http_stop(struct api *a)
{
	if (a->http != NULL)
		MHD_stop_daemon(a->http);
}
