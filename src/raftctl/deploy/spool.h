/* Keeps the contents of a deployment until they are sent.
 *
 * Nothing may reach the cluster before the plan is checked and confirmed: a wrong --exclude would otherwise put a secret
 * into the log of each node. And a source may be a pipe, or may change, so it is read only once.
 *
 * The first few MiB stay in memory. The rest goes into an encrypted temporary file without a name. If that file cannot
 * be written, everything else stays in memory too. */
#ifndef RFS_RAFTCTL_DEPLOY_SPOOL_H
#define RFS_RAFTCTL_DEPLOY_SPOOL_H

#include "../../base/buf.h"

/* Both structs begin as zeros, except for `ctl`. */
struct spool {
	const struct ctl *ctl;
	struct keystream *key; /* NULL: there is no file */
	int fd;
	bool is_tried; /* to open the file */
	bool has_warned;
	uint64_t room; /* the size to which the file may grow */
	uint64_t file_bytes, memory_bytes;
	struct buf encrypted;
};

/* The contents of one file: `n_stored` bytes at `offset` in the spool's file, and then `rest`. */
struct spooled {
	uint64_t offset, n_stored;
	struct buf rest;
};

void spool_free(struct spool *sp);

static inline uint64_t spooled_len(const struct spooled *c)
{
	return c->n_stored + c->rest.len;
}

/* Append to the contents. Only contents that are appended to without others in between can leave the memory whole. */
void spool_append(struct spool *sp, struct spooled *c, const void *p, size_t n);
/* Append `n` bytes of the contents, from `at` on, to `out`. Returns 0, or the error of reading the temporary file. */
int spool_read(struct spool *sp, const struct spooled *c, uint64_t at, size_t n, struct buf *out);
void spool_clear(struct spool *sp, struct spooled *c); /* `c` becomes empty */

#endif
