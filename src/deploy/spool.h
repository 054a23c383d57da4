/* Buffers the file contents of a deployment until they are sent.
 *
 * No contents may be sent before the list of changes is checked and confirmed: a wrong --exclude could otherwise put a
 * secret into the log of every node. And raftctl cannot simply read the files again afterwards, because they may come
 * from a pipe, or may have changed.
 *
 * The first few MiB stay in memory. The rest goes into an encrypted, unnamed temporary file. If that file cannot be
 * written, the rest stays in memory too. */
#ifndef RFS_DEPLOY_SPOOL_H
#define RFS_DEPLOY_SPOOL_H

#include "../base/buf.h"
#include "../base/dialog.h"

/* Holds the file contents of a deployment until they are sent. Initialize it with zeros, and then set `dialog`. */
struct spool {
	const struct dialog *dialog;
	struct keystream *key; /* encrypts the temporary file; NULL if there is no such file */
	int fd;
	bool is_tried; /* opening the temporary file has been attempted */
	bool has_warned;
	uint64_t room; /* the maximum size of the temporary file */
	uint64_t file_bytes, memory_bytes;
	struct buf encrypted;
};

/* The contents of one file: `n_stored` bytes at `offset` in the temporary file, followed by `rest` in memory. All zeros
 * means empty contents. */
struct spooled {
	uint64_t offset, n_stored;
	struct buf rest;
};

void spool_free(struct spool *sp);

static inline uint64_t spooled_len(const struct spooled *c)
{
	return c->n_stored + c->rest.len;
}

/* Append `n` bytes to the file contents `c`. In the spool's temporary file, `c` occupies one contiguous range. So if
 * other contents already follow that range, the new bytes stay in memory. */
void spool_append(struct spool *sp, struct spooled *c, const void *p, size_t n);
/* Append `n` bytes of `c`, starting at offset `at`, to `out`. Returns 0, or -errno if the temporary file cannot be
 * read. */
[[nodiscard]] int spool_read(struct spool *sp, const struct spooled *c, uint64_t at, size_t n,
                             struct buf *out);
void spool_clear(struct spool *sp, struct spooled *c); /* frees the contents; `c` becomes empty */

#endif
