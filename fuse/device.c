/* Exchanges requests and replies with the kernel, with as few wake-ups as possible. */
#include "device.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "core/messages.h"
#include "reply_deadline.h"
#include "../src/base/clock.h"
#include "../src/base/log.h"

#define TURN_REQUESTS_MAX   64u   /* read at most so many requests in a turn of the event loop */
#define COLLECTED_MAX       8u    /* replies; with more, the other processors would be idle */
#define COLLECTED_BYTES_MAX 1024u /* a larger reply is written at once, and not copied */
#define POLL_NS             50000u
/* After this many polls in a row without a request, poll only after every POLL_RETRY-th reply. */
#define POLL_FAILURES_MAX 4u
#define POLL_RETRY        32u

/* ---- polling ---- */

/* While an idle handle is active, libuv checks all descriptors without sleeping. */
static void on_poll_turn(uv_idle_t *handle)
{
	struct fuse_device *d = &linux_mount_of(handle->data)->device;

	if (clock_mono_ns() < d->poll_until_ns)
		return;
	d->poll_failures++;
	(void)uv_idle_stop(handle);
}

/* While requests wait for the cluster, the mount leaves the processor to other programs. */
static void start_polling(struct linux_mount *m)
{
	struct fuse_device *d = &m->device;

	if (m->core.requests != NULL || m->core.closing ||
	    (d->poll_failures >= POLL_FAILURES_MAX && ++d->polls_skipped % POLL_RETRY != 0))
		return;
	d->poll_until_ns = clock_mono_ns() + POLL_NS;
	(void)uv_idle_start(&d->polling, on_poll_turn);
}

static void end_polling_with_success(struct fuse_device *d)
{
	if (uv_is_active((uv_handle_t *)&d->polling))
		d->poll_failures = 0;
	(void)uv_idle_stop(&d->polling);
}

/* ---- replies ---- */

/* The kernel takes one reply with each write(2). ENOENT and ENODEV: the session has ended. */
static void write_collected(struct linux_mount *m)
{
	static struct log_limit limit;
	struct fuse_device *d = &m->device;
	struct fuse_out_header head;

	for (size_t at = 0; at < d->collected.len; at += head.len) {
		memcpy(&head, d->collected.data + at, sizeof(head));
		if (write(fuse_session_fd(m->session), d->collected.data + at, head.len) < 0 &&
		    errno != ENOENT && errno != ENODEV &&
		    log_limit_allows(&limit, "failed replies"))
			log_warn("%s: cannot write a reply to /dev/fuse: %s", m->core.mountpoint,
			         rfs_strerror(-errno));
	}
	buf_clear(&d->collected);
	d->n_collected = 0;
}

ssize_t device_write_reply(struct linux_mount *m, const struct iovec *iov, int count)
{
	const struct fuse_out_header *head = iov[0].iov_base;
	struct fuse_device *d = &m->device;
	ssize_t n;

	if (!d->is_reading)
		start_polling(m);
	if (reply_deadline_begin(&iov[1])) {
		n = writev(fuse_session_fd(m->session), iov, count);
		reply_deadline_end();
		return n;
	}
	if (!d->is_reading || head->len > COLLECTED_BYTES_MAX) {
		write_collected(m);
		return writev(fuse_session_fd(m->session), iov, count);
	}
	for (int i = 0; i < count; i++)
		buf_put(&d->collected, iov[i].iov_base, iov[i].iov_len);
	if (++d->n_collected == COLLECTED_MAX)
		write_collected(m);
	return head->len;
}

/* ---- requests ---- */

/* Process the requests that are ready. Returns false if the session has ended. */
static bool read_requests(struct linux_mount *m)
{
	for (unsigned i = 0; i < TURN_REQUESTS_MAX && !m->core.closing; i++) {
		int n = fuse_session_receive_buf(m->session, &m->device.request);

		if (n == -EAGAIN)
			break;
		if (n < 0 && n != -EINTR)
			log_warn("%s: cannot read requests from /dev/fuse: %s", m->core.mountpoint,
			         rfs_strerror(n));
		if (n > 0)
			messages_process(&m->core, m->session, m->device.request.mem, (size_t)n);
		else if (n != -EINTR)
			return false;
	}
	return true;
}

static void on_readable(uv_poll_t *handle, int status, int events)
{
	struct linux_mount *m = linux_mount_of(handle->data);
	struct fuse_device *d = &m->device;

	(void)status; /* ignored: fuse_session_receive_buf() returns the same error */
	(void)events;
	end_polling_with_success(d);
	d->is_reading = true;
	m->session_ended = !read_requests(m);
	d->is_reading = false;
	write_collected(m);
	if (m->session_ended) {
		(void)uv_poll_stop(&d->readable);
		d->on_ended(m);
	} else {
		start_polling(m);
	}
}

/* ---- open and close ---- */

int device_open(struct linux_mount *m, void (*on_ended)(struct linux_mount *m))
{
	struct fuse_device *d = &m->device;
	int fd = fuse_session_fd(m->session), rc;

	if (fcntl(fd, F_SETFL, O_RDWR | O_NONBLOCK) != 0 || fcntl(fd, F_SETFD, FD_CLOEXEC) != 0)
		return -errno;
	rc = uv_poll_init(m->loop, &d->readable, fd);
	if (rc != 0)
		return rc;
	(void)uv_idle_init(m->loop, &d->polling);
	d->readable.data = d->polling.data = m;
	d->on_ended = on_ended;
	(void)uv_poll_start(&d->readable, UV_READABLE, on_readable);
	return 0;
}

void device_close(struct linux_mount *m, uv_close_cb closed)
{
	uv_close((uv_handle_t *)&m->device.readable, closed);
	uv_close((uv_handle_t *)&m->device.polling, closed);
}

void device_free(struct linux_mount *m)
{
	free(m->device.request.mem);
	buf_free(&m->device.collected);
}
