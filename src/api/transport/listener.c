/* Accepts the connections of the API. */
#include "listener.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/network/listen.h"
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../base/no_room.h"
#include "../../datadir/paths.h"
#include "conns.h"

#define ACCEPTS_PER_TURN 64u
#define PAUSE_MS         20u /* without room for a connection, new ones wait in the kernel */
#define NO_ROOM_MS 1000u /* until the next attempt to create a socket on a full disk */

struct api_listener {
	struct api *api;
	struct listen_sockets sockets;
	uv_poll_t poll;
	uint64_t resume_ms; /* end of a pause; 0: the listener is not paused */
	char *path;         /* of a Unix socket; NULL: TCP */
};

static void set_tcp_options(int fd)
{
	static const struct {
		int level, name, value;
	} options[] = {
	        {IPPROTO_TCP, TCP_NODELAY, 1},
	        /* The kernel keeps little data for a client that has stopped reading. */
	        {IPPROTO_TCP, TCP_NOTSENT_LOWAT, 128 << 10},
	        /* The connection ends if the client's host is silent for a minute. TCP_USER_TIMEOUT
	         * would also end it when a client only stops reading. */
	        {SOL_SOCKET, SO_KEEPALIVE, 1},
	        {IPPROTO_TCP, TCP_KEEPIDLE, 20},
	        {IPPROTO_TCP, TCP_KEEPINTVL, 10},
	        {IPPROTO_TCP, TCP_KEEPCNT, 4},
	};

	for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
		(void)setsockopt(fd, options[i].level, options[i].name, &options[i].value,
		                 sizeof(int));
}

/* Returns false if accepting must pause. */
static bool accept_connections(struct api_listener *l)
{
	for (unsigned i = 0; i < ACCEPTS_PER_TURN; i++) {
		int fd;

		if (!api_conns_make_room(l->api->conns))
			return false;
		fd = listen_accept(&l->sockets, NULL);
		if (fd < 0)
			return fd == -EAGAIN;
		if (l->path == NULL)
			set_tcp_options(fd);
		api_conns_add(l->api->conns, fd);
	}
	return true;
}

static void on_connection(uv_poll_t *poll, int status, int)
{
	struct api_listener *l = poll->data;

	if (status < 0 || !accept_connections(l)) {
		(void)uv_poll_stop(poll);
		l->resume_ms = clock_mono_ms() + PAUSE_MS;
	}
}

void api_listener_work(struct api_listener *l)
{
	if (l == NULL || l->resume_ms == 0)
		return;
	if (clock_mono_ms() < l->resume_ms) {
		api_wake(l->api, PAUSE_MS);
		return;
	}
	l->resume_ms = 0;
	(void)uv_poll_start(&l->poll, UV_READABLE, on_connection);
}

static struct api_listener *new_listener(struct api *a, const struct listen_sockets *sockets)
{
	struct api_listener *l = mem_alloc(sizeof(*l));

	*l = (struct api_listener){.api = a, .sockets = *sockets, .poll.data = l};
	rfs_check(uv_poll_init(a->loop, &l->poll, sockets->poll_fd) == 0);
	(void)uv_poll_start(&l->poll, UV_READABLE, on_connection);
	return l;
}

int api_listener_open_tcp(struct api_listener **out, struct api *a, struct rfs_err *err)
{
	const struct config_node *self = a->opts.self;
	struct listen_sockets sockets;

	if (listen_open(&sockets, self->api_host, self->api_port, err) != 0)
		return rfs_err_prefix(err, "api_port: cannot listen on %s port %u", self->api_host,
		                      self->api_port);
	*out = new_listener(a, &sockets);
	log_info("serving etcd's API on %s port %u, %s", self->api_host, self->api_port,
	         a->opts.tls != NULL ? "with TLS"
	                             : "without TLS: any program that connects has full access");
	return 0;
}

struct api_listener *api_listener_open_local(struct api *a)
{
	int fd = listen_in_directory(a->opts.data_dir, DATADIR_API_SOCKET);
	struct listen_sockets sockets;
	struct api_listener *l;

	if (fd < 0 && a->local_retry_ms == 0)
		log_warn("cannot create the socket %s/%s for etcd's API: %s", a->opts.data_dir,
		         DATADIR_API_SOCKET, rfs_strerror(fd));
	a->local_retry_ms = is_no_room(fd) ? clock_mono_ms() + NO_ROOM_MS : 0;
	if (fd < 0)
		return NULL;
	listen_adopt(&sockets, fd);
	l = new_listener(a, &sockets);
	l->path = mem_printf("%s/%s", a->opts.data_dir, DATADIR_API_SOCKET);
	log_info("serving etcd's API on %s", l->path);
	return l;
}

static void on_listener_closed(uv_handle_t *h)
{
	free(h->data);
}

void api_listener_close(struct api_listener *l)
{
	if (l == NULL)
		return;
	uv_close((uv_handle_t *)&l->poll, on_listener_closed);
	listen_close(&l->sockets);
	if (l->path != NULL)
		(void)unlink(l->path);
	free(l->path);
}
