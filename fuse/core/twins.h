/* The kernel writes back a whole page of a shared mapping if a program has changed one byte of it.
 * That would undo other hosts' writes to the rest of the page. So the mount keeps a twin of each
 * page that it has given to the kernel, and writes only the bytes that differ from it. */
#ifndef RFS_FUSE_TWINS_H
#define RFS_FUSE_TWINS_H

#include <stddef.h>
#include <stdint.h>
#include "../../src/base/buf.h"
#include "../../src/base/hash.h"

#define TWIN_BYTES            4096u
#define TWINS_TOTAL_BYTES_MAX (256u << 20) /* of a mount; further pages are written whole */

struct twin {
	uint64_t offset;
	uint8_t bytes[TWIN_BYTES];
	UT_hash_handle hh;
};

/* The twins of one file. Offsets are multiples of TWIN_BYTES. */
struct twins {
	struct twin *by_offset;
	uint64_t *total_bytes; /* of the mount */
};

/* The kernel gets `size` bytes at `offset`: `data`, followed by zeros. */
void twins_add(struct twins *t, uint64_t offset, size_t size, const uint8_t *data, size_t len);

/* Append the pages `data` to `groups` (FS_GROUP_SIZE), with a mask of the changed bytes. */
void twins_compare(const struct twins *t, uint64_t offset, const uint8_t *data, size_t len,
                   struct buf *groups);

/* The result of twins_compare() was written. */
void twins_update(struct twins *t, uint64_t offset, const struct buf *groups);

void twins_free(struct twins *t);

#endif
