/* The log's file operations. They complete short reads and writes, and name the file in errors. */
#include <errno.h>
#include <stdio.h>
#include "../base/clock.h"
#include "../base/log.h"
#include "../base/minmax.h"
#include "../base/no_room.h"
#include "cpu_wait.h"
#include "wal_priv.h"

/* A shorter sync is never called slow, so the writer does not ask for its cause. */
#define EXPLAINED_SYNC_US 2000u
/* Quick syncs share one reading of the processor wait for this time. So the first slow sync after them may be charged
 * with that much of an earlier wait. */
#define CPU_WAIT_VALID_NS 10000000u

static void wal_path(const struct wal *w, const char *name, char out[WAL_PATH_BYTES_MAX])
{
	(void)snprintf(out, WAL_PATH_BYTES_MAX, "%s/%s", w->dir, name);
}

void wal_segment_name(uint64_t seq, char out[WAL_NAME_BYTES])
{
	(void)snprintf(out, WAL_NAME_BYTES, "log-%016llx", ull(seq));
}

static int report_io_error(const struct wal *w, const char *name, const char *call, int rc,
                           struct rfs_err *err)
{
	return rfs_err_set(err, rc, "%s/%s: %s: %s", w->dir, name, call, rfs_strerror(rc));
}

/* Record when the writer thread begins a system call, so that a hanging disk is noticed. */
static void begin_call(struct wal *w)
{
	w->call_since_ms = w->threaded ? clock_mono_ms() : 0;
}

static void end_call(struct wal *w)
{
	w->call_since_ms = 0;
}

uint64_t wal_stalled_ms(struct wal *w)
{
	const uint64_t since = w->call_since_ms;

	return since != 0 ? clock_mono_ms() - since : 0;
}

int io_open_untimed(struct wal *w, const char *name, bool create, int *fd, struct rfs_err *err)
{
	char path[WAL_PATH_BYTES_MAX];
	int rc;

	wal_path(w, name, path);
	rc = w->ops->open(w->ops->ctx, path, create, fd);
	if (rc == 0)
		return 0;
	*fd = -1;
	return report_io_error(w, name, create ? "create" : "open", rc, err);
}

int io_open(struct wal *w, const char *name, bool create, int *fd, struct rfs_err *err)
{
	int rc;

	begin_call(w);
	rc = io_open_untimed(w, name, create, fd, err);
	end_call(w);
	return rc;
}

int io_read(const struct wal *w, int fd, const char *name, void *p, size_t n, uint64_t offset,
            struct rfs_err *err)
{
	uint8_t *at = p;
	size_t done = 0;

	while (done < n) {
		ssize_t got = w->ops->pread(w->ops->ctx, fd, at + done, n - done, offset + done);

		if (got == -EINTR)
			continue;
		if (got < 0)
			return report_io_error(w, name, "read", (int)got, err);
		if (got == 0)
			return rfs_err_set(
			        err, RFS_ECORRUPT,
			        "%s/%s: the file ends at offset %llu, but it should be longer",
			        w->dir, name, ull(offset + done));
		done += (size_t)got;
	}
	return 0;
}

int io_write(struct wal *w, int fd, const char *name, const void *p, size_t n, uint64_t offset,
             struct rfs_err *err)
{
	const uint8_t *at = p;
	size_t done = 0;

	while (done < n) {
		ssize_t put;

		begin_call(w);
		put = w->ops->pwrite(w->ops->ctx, fd, at + done, n - done, offset + done);
		end_call(w);
		if (put == -EINTR)
			continue;
		if (put <= 0)
			return report_io_error(w, name, "write",
			                       put < 0 ? file_write_error((int)put) : -EIO, err);
		done += (size_t)put;
	}
	return 0;
}

bool io_try_allocate(struct wal *w, int fd, uint64_t size)
{
	bool done;

	begin_call(w);
	done = w->ops->allocate != NULL && w->ops->allocate(w->ops->ctx, fd, size) == 0;
	end_call(w);
	return done;
}

void io_start_writeback(struct wal *w, int fd, uint64_t offset, uint64_t n)
{
	if (w->ops->start_writeback == NULL)
		return;
	begin_call(w);
	w->ops->start_writeback(w->ops->ctx, fd, offset, n);
	end_call(w);
}

void wal_note_sync(struct wal *w, uint64_t us, uint64_t waited_us)
{
	(void)pthread_mutex_lock(&w->mu);
	if (us > w->done.sync_us_max) {
		w->done.sync_us_max = us;
		w->done.cpu_wait_us = min_u64(waited_us, us);
	}
	histogram_add(&w->syncs, us);
	(void)pthread_mutex_unlock(&w->mu);
}

static void read_cpu_wait_if_due(struct wal *w, uint64_t now_ns)
{
	if (now_ns < w->cpu_wait_due_ns)
		return;
	w->cpu_waited_us = cpu_wait_us(w->cpu_wait_fd);
	w->cpu_wait_due_ns = now_ns + CPU_WAIT_VALID_NS;
}

/* Returns the processor wait since the last reading, and makes the next sync take its own. */
static uint64_t explain_slow_sync(struct wal *w)
{
	w->cpu_wait_due_ns = 0;
	return cpu_wait_us(w->cpu_wait_fd) - w->cpu_waited_us;
}

int io_sync(struct wal *w, int fd, const char *name, struct rfs_err *err)
{
	/* Do not measure time in a simulation (no writer thread): it must be repeatable. */
	uint64_t began = w->threaded ? clock_mono_ns() : 0, us;
	int rc;

	read_cpu_wait_if_due(w, began);
	begin_call(w);
	rc = w->ops->fdatasync(w->ops->ctx, fd);
	end_call(w);
	us = w->threaded ? (clock_mono_ns() - began + 999) / 1000 : 0;
	wal_note_sync(w, us, us >= EXPLAINED_SYNC_US ? explain_slow_sync(w) : 0);
	return rc == 0 ? 0 : report_io_error(w, name, "fdatasync", rc, err);
}

int io_check(struct wal *w, int fd)
{
	uint64_t size;
	int rc;

	begin_call(w);
	rc = w->ops->check != NULL ? w->ops->check(w->ops->ctx, fd)
	                           : w->ops->size(w->ops->ctx, fd, &size);
	end_call(w);
	return rc;
}

int io_size(const struct wal *w, int fd, const char *name, uint64_t *size, struct rfs_err *err)
{
	int rc = w->ops->size(w->ops->ctx, fd, size);

	return rc == 0 ? 0 : report_io_error(w, name, "stat", rc, err);
}

int io_rename(struct wal *w, const char *from, const char *to, struct rfs_err *err)
{
	char a[WAL_PATH_BYTES_MAX], b[WAL_PATH_BYTES_MAX];
	int rc;

	wal_path(w, from, a);
	wal_path(w, to, b);
	begin_call(w);
	rc = w->ops->rename(w->ops->ctx, a, b);
	end_call(w);
	return rc == 0 ? 0 : report_io_error(w, to, "rename", rc, err);
}

int io_unlink(struct wal *w, const char *name, struct rfs_err *err)
{
	char path[WAL_PATH_BYTES_MAX];
	int rc;

	wal_path(w, name, path);
	begin_call(w);
	rc = w->ops->unlink(w->ops->ctx, path);
	end_call(w);
	return rc == 0 || rc == -ENOENT ? 0 : report_io_error(w, name, "unlink", rc, err);
}

int io_sync_dir(struct wal *w, struct rfs_err *err)
{
	int rc;

	begin_call(w);
	rc = w->ops->sync_dir(w->ops->ctx, w->dir);
	end_call(w);
	return rc == 0 ? 0 : report_io_error(w, ".", "fsync", rc, err);
}

void io_close(struct wal *w, int *fd)
{
	if (*fd >= 0)
		(void)w->ops->close(w->ops->ctx, *fd);
	*fd = -1;
}

/* Set in the hard state how far the log is on disk. Not before the repair: the log that was read may
 * be only in the page cache. */
static void update_known_end(struct wal *w)
{
	if (w->repair != NULL || !w->current->made || w->batch != 0)
		return;
	w->state.end_segment = w->current->seq;
	w->state.end_offset = w->write_offset;
}

int state_write(struct wal *w, struct rfs_err *err)
{
	uint8_t head[WAL_HEAD_BYTES];
	int rc = 0;

	update_known_end(w);
	w->state.seq++;
	wal_state_put(head, &w->state);
	for (uint64_t i = 0; rc == 0 && i < 2; i++) {
		rc = io_write(w, w->state_fd, WAL_STATE, head, sizeof(head), i * WAL_BLOCK_BYTES,
		              err);
		if (rc == 0)
			rc = io_sync(w, w->state_fd, WAL_STATE, err);
	}
	w->is_state_unsynced = rc != 0;
	return rc;
}
