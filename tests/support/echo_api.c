/* The methods and the event loop of the test server for etcd's API (echo_api.h). */
#include "echo_api.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include <utlist.h>
#include "../../src/api/transport/conns.h"
#include "../../src/api/exchange/exchange.h"
#include "../../src/api/exchange/exchange_priv.h"
#include "../../src/api/transport/http.h"
#include "../../src/base/check.h"
#include "../../src/base/mem.h"

#define SIZE_PATH      "/size/"
#define SIZE_BYTES_MAX (200u << 20)
#define LAST_TURNS     8

struct echo {
	struct echo_api *all;
	struct exchange *x;
	bool is_once, is_ready;
	struct echo *prev, *next; /* links of the list echo_api.ready */
};

/* ---- methods ---- */

static void on_ready(void *echo)
{
	struct echo *e = echo;

	if (!e->is_ready)
		DL_APPEND(e->all->ready, e);
	e->is_ready = true;
}

static void on_closed(void *echo)
{
	struct echo *e = echo;

	if (e->is_ready)
		DL_DELETE(e->all->ready, e);
	e->all->n_open--;
	free(e);
}

static void send_bytes(struct exchange *x, const void *p, size_t n)
{
	struct buf message = {0};

	buf_put(&message, p, n);
	exchange_send(x, &message);
	buf_free(&message);
}

static void send_back(struct echo *e)
{
	struct fs_str message;

	while (exchange_can_send(e->x) && exchange_receive(e->x, &message)) {
		/* In HTTP/1, an empty chunk would end the stream. */
		if (message.len > 0 || exchange_head(e->x)->is_grpc)
			send_bytes(e->x, message.p, message.len);
		if (e->is_once)
			exchange_end(e->x, NULL);
	}
	if (exchange_input_ended(e->x))
		exchange_end(e->x, NULL);
}

static size_t read_filler(void *unused, char *out, size_t bytes_max)
{
	(void)unused;
	memset(out, 'x', bytes_max);
	return bytes_max;
}

static void begin_method(struct exchange *x)
{
	static const struct exchange_handler active = {on_ready, on_closed};
	static const struct exchange_handler passive = {NULL, on_closed};
	const struct exchange_head *head = exchange_head(x);
	bool is_echo = strcmp(head->path, "/echo") == 0, is_once = strcmp(head->path, "/once") == 0;
	struct echo *e = mem_alloc(sizeof(*e));

	*e = (struct echo){.all = (struct echo_api *)head->api, .x = x, .is_once = is_once};
	e->all->n_begun++;
	e->all->n_open++;
	exchange_attach(x, is_echo || is_once ? &active : &passive, e);
	if (is_echo || is_once)
		on_ready(e);
	if (is_echo || strcmp(head->path, "/hold") == 0) {
		if (!exchange_begin_stream(x))
			exchange_end(x, &(struct api_error){API_EXHAUSTED, "no room", ""});
	} else if (strncmp(head->path, SIZE_PATH, strlen(SIZE_PATH)) == 0) {
		uint64_t n = strtoull(head->path + strlen(SIZE_PATH), NULL, 10) % SIZE_BYTES_MAX;

		exchange_send_pulled(x, (struct exchange_source){n, read_filler, NULL});
		exchange_end(x, NULL);
	} else if (strcmp(head->path, "/leader") == 0) {
		send_bytes(x, head->needs_leader ? "yes" : "no", head->needs_leader ? 3 : 2);
		exchange_end(x, NULL);
	} else if (!is_once && strcmp(head->path, "/wait") != 0) {
		exchange_end(x, &(struct api_error){API_DENIED, ECHO_API_ERROR, "why"});
	}
}

/* ---- the loop ---- */

bool echo_api_turn(struct echo_api *all)
{
	struct api *a = &all->api;

	(void)uv_run(&all->loop, UV_RUN_NOWAIT);
	api_conns_receive(a->conns);
	(void)api_http_work(a);
	while (all->ready != NULL) {
		struct echo *e = all->ready;

		DL_DELETE(all->ready, e);
		e->is_ready = false;
		send_back(e);
	}
	exchanges_work(a);
	(void)api_http_work(a);
	api_conns_send(a->conns);
	return uv_is_active((uv_handle_t *)&a->wake) && uv_timer_get_due_in(&a->wake) == 0;
}

struct echo_api *echo_api_new(unsigned files_max)
{
	struct echo_api *e = mem_zalloc(sizeof(*e));
	struct api *a = &e->api;

	*a = (struct api){.opts.files_max = files_max, .begin_method = begin_method};
	rfs_check(uv_loop_init(&e->loop) == 0);
	api_use_loop(a, &e->loop);
	api_init_budgets(a);
	a->conns = api_conns_new(a);
	return e;
}

void echo_api_free(struct echo_api *e)
{
	struct api *a = &e->api;

	api_conns_free(a->conns);
	api_http_stop(a);
	uv_close((uv_handle_t *)&a->wake, NULL);
	(void)uv_run(&e->loop, UV_RUN_DEFAULT);
	rfs_check(uv_loop_close(&e->loop) == 0);
	rfs_check(e->n_open == 0 && a->requests.bytes + a->answers.bytes + a->buffers.bytes == 0);
	free(e);
}

int echo_api_connect(struct echo_api *e)
{
	int pair[2];

	if (!api_conns_make_room(e->api.conns))
		return -1;
	rfs_check(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) == 0);
	api_conns_add(e->api.conns, pair[1]);
	return pair[0];
}

void echo_api_run_bytes(const uint8_t *data, size_t size)
{
	static char ignored[1 << 18];
	uint8_t choice = size > 0 ? data[0] : 0;
	size_t piece_bytes = (size_t)1 << (choice & 15);
	bool reads = (choice & 16) == 0, closes_first = (choice & 32) != 0;
	struct echo_api *e = echo_api_new(64);
	int fd = echo_api_connect(e);

	for (size_t at = 1; at < size + LAST_TURNS * piece_bytes; at += piece_bytes) {
		if (at < size)
			(void)send(fd, data + at, MIN(piece_bytes, size - at), MSG_NOSIGNAL);
		else if (closes_first)
			(void)shutdown(fd, SHUT_WR);
		(void)echo_api_turn(e);
		if (reads)
			(void)recv(fd, ignored, sizeof(ignored), 0);
	}
	echo_api_free(e);
	(void)close(fd);
}
