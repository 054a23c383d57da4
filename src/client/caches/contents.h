/* The parts of one version of a file that a mount has in its cache. */
#ifndef RFS_CLIENT_CONTENTS_H
#define RFS_CLIENT_CONTENTS_H

#include "../../base/buf.h"
#include "../../model/name.h"

/* Initialize the struct with zeros. */
struct contents {
	struct piece *pieces; /* sorted by offset; they do not overlap */
	size_t n, cap;
	uint64_t bytes; /* of memory */
};

void contents_clear(struct contents *c);

/* Store a copy of `data` as the bytes from `offset` on. If there are too many pieces, this is contents_update(). */
void contents_put(struct contents *c, uint64_t offset, struct fs_str data);
/* Like contents_put(), but replace only bytes that are stored already. */
void contents_update(struct contents *c, uint64_t offset, struct fs_str data);
/* Forget the bytes from `size` on. */
void contents_truncate(struct contents *c, uint64_t size);
/* Free memory for a sequential reader that has reached `offset`, until at most `bytes_max` are used. The piece that
 * this reader has just passed goes first, and then the end of the file. So the file's beginning stays. */
void contents_make_room(struct contents *c, uint64_t offset, uint64_t bytes_max);

bool contents_have(const struct contents *c, uint64_t offset, uint32_t len);
/* Returns the `len` bytes from `offset` on, or NULL if some are missing. `len` must not be 0. The result points into
 * `c`, or into `joined` if it consists of several pieces. */
const void *contents_get(const struct contents *c, uint64_t offset, uint32_t len,
                         struct buf *joined);

#endif
