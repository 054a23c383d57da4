/* Buffers the file contents of a deployment in memory and in an encrypted temporary file (spool.h). */
#include "spool.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/files.h"
#include "../base/minmax.h"
#include "../tls/keystream.h"

#define MEMORY_BYTES_MAX (8u << 20)
/* The temporary file uses at most 1/DISK_PART of the free space, because a node may use the same disk. */
#define DISK_PART 4u

void spool_free(struct spool *sp)
{
	if (sp->key != NULL)
		(void)close(sp->fd);
	keystream_free(sp->key);
	buf_free(&sp->encrypted);
}

/* Returns how many bytes the temporary file `fd` may hold. The result is at most RLIMIT_FSIZE, because a write beyond
 * that limit would kill the process with SIGXFSZ. */
static uint64_t find_room(int fd)
{
	struct statvfs disk;
	struct rlimit limit;

	if (fstatvfs(fd, &disk) != 0 || getrlimit(RLIMIT_FSIZE, &limit) != 0)
		return 0;
	return min_u64((uint64_t)disk.f_bavail * disk.f_frsize / DISK_PART, limit.rlim_cur);
}

/* Open the temporary file. Without $TMPDIR, it goes into /var/tmp, because /tmp is often in memory. */
static void open_file(struct spool *sp)
{
	sp->is_tried = true;
	sp->fd = files_open_temporary("/var/tmp");
	if (sp->fd < 0)
		return;
	sp->key = keystream_new();
	if (sp->key != NULL)
		sp->room = find_room(sp->fd);
	else
		(void)close(sp->fd);
}

/* Append the `n` bytes at `p` to the temporary file, as the next part of the file contents `c`. Returns false if the
 * bytes were not stored, so that the caller must keep them in memory. */
static bool store_bytes(struct spool *sp, struct spooled *c, const void *p, size_t n)
{
	if (!sp->is_tried)
		open_file(sp);
	if (sp->file_bytes + n > sp->room && !sp->has_warned) {
		sp->has_warned = true;
		dialog_warn(sp->dialog,
		            "warning: keeping file contents in memory, because the temporary "
		            "directory is unusable or too small. To use less memory, set "
		            "TMPDIR to another directory");
	}
	if (sp->file_bytes + n > sp->room ||
	    (c->n_stored > 0 && c->offset + c->n_stored != sp->file_bytes))
		return false;
	keystream_apply(sp->key, sp->file_bytes, p, buf_reserve(&sp->encrypted, n), n);
	if (pwrite(sp->fd, sp->encrypted.data, n, (off_t)sp->file_bytes) != (ssize_t)n) {
		sp->room = 0;
		return false;
	}
	c->offset = sp->file_bytes - c->n_stored;
	c->n_stored += n;
	sp->file_bytes += n;
	return true;
}

void spool_append(struct spool *sp, struct spooled *c, const void *p, size_t n)
{
	const bool must_leave = c->n_stored > 0 || sp->memory_bytes + n > MEMORY_BYTES_MAX;

	if (n == 0)
		return;
	if (must_leave && c->n_stored == 0 && c->rest.len > 0 &&
	    store_bytes(sp, c, c->rest.data, c->rest.len)) {
		sp->memory_bytes -= c->rest.len;
		buf_free(&c->rest);
	}
	if (must_leave && c->rest.len == 0 && store_bytes(sp, c, p, n))
		return;
	buf_put(&c->rest, p, n);
	sp->memory_bytes += n;
}

int spool_read(struct spool *sp, const struct spooled *c, uint64_t at, size_t n, struct buf *out)
{
	const size_t n_stored = at < c->n_stored ? min_u64(n, c->n_stored - at) : 0;

	rfs_check(at + n <= spooled_len(c));
	if (n_stored > 0) {
		uint8_t *to = buf_reserve(out, n_stored);
		const ssize_t got = pread(sp->fd, to, n_stored, (off_t)(c->offset + at));

		if (got != (ssize_t)n_stored)
			return got < 0 ? -errno : -EIO;
		keystream_apply(sp->key, c->offset + at, to, to, n_stored);
		out->len += n_stored;
	}
	if (n > n_stored)
		buf_put(out, c->rest.data + (at + n_stored - c->n_stored), n - n_stored);
	return 0;
}

void spool_clear(struct spool *sp, struct spooled *c)
{
	if (c->n_stored > 0)
		(void)fallocate(sp->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		                (off_t)c->offset, (off_t)c->n_stored);
	sp->memory_bytes -= c->rest.len;
	buf_free(&c->rest);
	*c = (struct spooled){0};
}
