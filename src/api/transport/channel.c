/* Receives from and sends to one socket. */
#include "channel.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define RECEIVE_BYTES 65536u

struct channel {
	int fd;
	uv_poll_t poll;
	int events; /* that `poll` waits for */
	struct buf queue;
	size_t sent; /* bytes at the beginning of `queue` */
	void (*on_ready)(void *ctx);
	void *ctx;
};

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct channel *ch = poll->data;

	(void)events;
	if (status < 0) /* libuv has stopped polling; recv() or send() will return the error */
		ch->events = 0;
	ch->on_ready(ch->ctx);
}

void channel_poll(struct channel *ch, bool receives)
{
	int events = (receives ? UV_READABLE : 0) | (ch->queue.len > 0 ? UV_WRITABLE : 0);

	if (events != ch->events)
		(void)uv_poll_start(&ch->poll, events, on_poll);
	ch->events = events;
}

struct channel *channel_open(uv_loop_t *loop, int fd, void (*on_ready)(void *ctx), void *ctx)
{
	struct channel *ch = mem_alloc(sizeof(*ch));

	*ch = (struct channel){.fd = fd, .poll.data = ch, .on_ready = on_ready, .ctx = ctx};
	rfs_check(uv_poll_init(loop, &ch->poll, fd) == 0);
	channel_poll(ch, true);
	return ch;
}

static void on_poll_closed(uv_handle_t *h)
{
	free(h->data);
}

void channel_close(struct channel *ch)
{
	if (ch == NULL)
		return;
	uv_close((uv_handle_t *)&ch->poll, on_poll_closed);
	(void)close(ch->fd);
	buf_free(&ch->queue);
}

bool channel_receive(struct channel *ch, struct buf *in)
{
	ssize_t n = recv(ch->fd, buf_reserve(in, RECEIVE_BYTES), RECEIVE_BYTES, 0);

	if (n > 0)
		in->len += (size_t)n;
	return n > 0 || (n < 0 && errno == EAGAIN);
}

void channel_queue(struct channel *ch, struct buf *bytes)
{
	if (ch->queue.data == NULL && bytes->len > 0) {
		ch->queue = *bytes;
		*bytes = (struct buf){0};
	}
	buf_put(&ch->queue, bytes->data, bytes->len);
	buf_free(bytes);
}

void channel_drop_queue(struct channel *ch)
{
	buf_free(&ch->queue);
	ch->sent = 0;
}

size_t channel_queued(const struct channel *ch)
{
	return ch->queue.len;
}

static ssize_t send_some(const struct channel *ch, const void *p, size_t n)
{
	ssize_t sent = send(ch->fd, p, n, MSG_NOSIGNAL);

	if (sent >= 0)
		return sent;
	return errno == EAGAIN ? 0 : -errno;
}

ssize_t channel_send(struct channel *ch, const void *p, size_t n)
{
	ssize_t sent = ch->queue.len == 0 ? send_some(ch, p, n) : 0;

	if (sent >= 0)
		buf_put(&ch->queue, (const uint8_t *)p + sent, n - (size_t)sent);
	return sent;
}

ssize_t channel_flush(struct channel *ch)
{
	ssize_t n;

	if (ch->queue.len == 0)
		return 0;
	n = send_some(ch, ch->queue.data + ch->sent, ch->queue.len - ch->sent);
	if (n > 0)
		ch->sent += (size_t)n;
	if (n < 0 || ch->sent == ch->queue.len)
		channel_drop_queue(ch);
	return n;
}

void channel_shut_down(struct channel *ch)
{
	(void)shutdown(ch->fd, SHUT_WR);
}
