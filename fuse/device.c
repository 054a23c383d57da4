/* Exchanges requests and replies with the kernel, with as few wake-ups as possible. */
#include "device.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "core/handover/messages.h"
#include "crash_journal.h"
#include "fuse_protocol.h"
#include "proc/processes.h"
#include "reply_deadline.h"
#include "../src/base/clock.h"
#include "../src/base/log.h"
#include "../src/base/mem.h"

/* The kernel refuses a buffer that cannot hold the largest write with its headers. */
#define REQUEST_BYTES_MAX (FS_WRITE_BYTES_MAX + 4096u)

/* A turn of the event loop ends after so many requests, or after polling for POLL_NS. */
#define TURN_REQUESTS_MAX 64u

#define COLLECTED_MAX       8u    /* replies; with more, the other processors would be idle */
#define COLLECTED_BYTES_MAX 1024u /* a larger reply is written at once, and not copied */

#define POLL_NS 50000u
/* After this many polls in a row without a request, poll only after every POLL_RETRY-th reply. */
#define POLL_FAILURES_MAX 4u
#define POLL_RETRY        32u

/* ---- polling ---- */

static void on_poll_turn(uv_idle_t *handle);

/* While requests wait for the cluster, the mount leaves the processor to other programs. */
static bool may_poll(const struct linux_mount *m)
{
	return m->core.requests == NULL && !m->core.closing;
}

/* While an idle handle is active, libuv checks all descriptors without sleeping. */
static void start_polling(struct linux_mount *m)
{
	struct fuse_device *d = &m->device;

	if (!may_poll(m) ||
	    (d->poll_failures >= POLL_FAILURES_MAX && ++d->polls_skipped % POLL_RETRY != 0))
		return;
	d->poll_until_ns = clock_mono_ns() + POLL_NS;
	(void)uv_idle_start(&d->polling, on_poll_turn);
}

static void stop_polling(struct fuse_device *d)
{
	d->poll_until_ns = 0;
	(void)uv_idle_stop(&d->polling);
}

/* ---- replies ---- */

/* Returns 0 or -errno. ENOENT and ENODEV: the session has ended. */
static int device_write_now(struct linux_mount *m, const struct iovec *iov, int count)
{
	static struct log_limit limit;
	int rc;

	if (crash_journal_write(&m->journal, fuse_session_fd(m->session), iov, count) >= 0)
		return 0;
	rc = -errno;
	if (rc != -ENOENT && rc != -ENODEV && log_limit_allows(&limit, "failed replies"))
		log_warn("%s: cannot write a reply to /dev/fuse: %s", m->core.mountpoint,
		         rfs_strerror(rc));
	return rc;
}

/* The kernel takes one reply with each write(2). */
static void write_collected(struct linux_mount *m)
{
	struct fuse_device *d = &m->device;
	struct fuse_out_header head;

	for (size_t at = 0; at < d->collected.len; at += head.len) {
		memcpy(&head, d->collected.data + at, sizeof(head));
		(void)device_write_now(m, &(struct iovec){d->collected.data + at, head.len}, 1);
	}
	buf_clear(&d->collected);
	d->n_collected = 0;
}

int device_write_reply(struct mount *core, fuse_req_t req, int errnum, const void *body, size_t len)
{
	struct fuse_out_header head = {.len = (uint32_t)(sizeof(head) + len),
	                               .error = -errnum,
	                               .unique = messages_end(core, req)};
	const struct iovec iov[] = {{&head, sizeof(head)}, {(void *)body, len}};
	const int count = len > 0 ? 2 : 1;
	struct linux_mount *m = linux_mount_of(core);
	struct fuse_device *d = &m->device;
	int rc;

	if (core->options->debug)
		log_debug("   unique: %llu, error: %d, outsize: %u", ull(head.unique), head.error,
		          head.len);
	if (!d->is_reading)
		start_polling(m);
	if (reply_deadline_begin(&iov[1])) {
		rc = device_write_now(m, iov, count);
		reply_deadline_end();
		return rc;
	}
	if (!d->is_reading || head.len > COLLECTED_BYTES_MAX) {
		write_collected(m);
		return device_write_now(m, iov, count);
	}
	for (int i = 0; i < count; i++)
		buf_put(&d->collected, iov[i].iov_base, iov[i].iov_len);
	if (++d->n_collected == COLLECTED_MAX)
		write_collected(m);
	return 0;
}

void device_acknowledge_write(struct mount *core, uint64_t unique, size_t size)
{
	struct {
		struct fuse_out_header head;
		struct fuse_write_out out;
	} reply = {{.len = sizeof(reply), .unique = unique}, {.size = (uint32_t)size}};

	(void)device_write_now(linux_mount_of(core), &(struct iovec){&reply, sizeof(reply)}, 1);
}

/* ---- requests ---- */

/* Returns false if probably no other request is ready. */
static bool process_request(struct linux_mount *m, size_t len)
{
	struct fuse_device *d = &m->device;
	const struct fuse_in_header *head = d->request;
	const uint32_t tid = head->pid;
	const bool has_same_caller = tid != 0 && tid == d->last_tid;

	/* An open(2) always has a caller, so this one is in another PID namespace. */
	if (tid == 0 && (head->opcode == FUSE_OPEN || head->opcode == FUSE_CREATE || head->opcode == FUSE_OPENDIR))
		process_warn_of_hidden();
	if (d->poll_until_ns != 0)
		d->poll_failures = 0;
	stop_polling(d);
	d->last_tid = tid;
	protocol_process(m, d->request, len);
	if (has_same_caller)
		write_collected(m);
	return !has_same_caller;
}

/* No request is ready. Returns whether to read again in this turn. */
static bool keep_polling(struct linux_mount *m, bool follows_request, uint64_t now)
{
	struct fuse_device *d = &m->device;

	write_collected(m);
	if (follows_request) {
		start_polling(m);
	} else if (d->poll_until_ns != 0 && now >= d->poll_until_ns) {
		d->poll_failures++;
		stop_polling(d);
	}
	return d->poll_until_ns != 0 && now < d->turn_end_ns;
}

/* Read a request into m->device.request. Returns its length, 0 if the session has ended, or -errno. */
static int read_request(struct linux_mount *m)
{
	const ssize_t n = crash_journal_read(&m->journal, &m->core, fuse_session_fd(m->session),
	                                     m->device.request, REQUEST_BYTES_MAX);

	if (n >= (ssize_t)sizeof(struct fuse_in_header))
		return (int)n;
	if (n >= 0)
		return -EIO;
	if (errno == ENOENT) /* the request was aborted during the read */
		return -EINTR;
	return errno == ENODEV ? 0 : -errno;
}

/* Process requests for one turn of the event loop. Returns false if the session has ended. */
static bool read_requests(struct linux_mount *m)
{
	bool follows_request = false;
	unsigned n_requests = 0;

	while (!m->is_drained && !m->core.closing) {
		int n = read_request(m);

		if (n > 0) {
			const bool expects_more = process_request(m, (size_t)n) || may_poll(m);

			if (++n_requests >= TURN_REQUESTS_MAX || !expects_more)
				break;
		} else if (n == -EAGAIN) {
			if (!keep_polling(m, follows_request, clock_mono_ns()))
				return true;
		} else if (n != -EINTR) {
			if (n < 0)
				log_warn("%s: cannot read requests from /dev/fuse: %s",
				         m->core.mountpoint, rfs_strerror(n));
			return false;
		}
		follows_request = n > 0;
	}
	start_polling(m);
	return true;
}

static void serve_turn(struct linux_mount *m)
{
	struct fuse_device *d = &m->device;

	d->turn_end_ns = clock_mono_ns() + POLL_NS;
	d->is_reading = true;
	m->session_ended = !read_requests(m);
	d->is_reading = false;
	write_collected(m);
	if (m->session_ended) {
		stop_polling(d);
		(void)uv_poll_stop(&d->readable);
		d->on_ended(m);
	}
}

static void on_poll_turn(uv_idle_t *handle)
{
	serve_turn(linux_mount_of(handle->data));
}

static void on_readable(uv_poll_t *handle, int status, int)
{
	struct linux_mount *m = linux_mount_of(handle->data);

	(void)status; /* ignored: read_request() returns the same error */
	if (m->device.poll_until_ns == 0) /* otherwise on_poll_turn() reads */
		serve_turn(m);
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
	d->request = mem_alloc(REQUEST_BYTES_MAX);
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
	free(m->device.request);
	buf_free(&m->device.collected);
}
