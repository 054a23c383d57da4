/* The kernel writes back a whole page of a shared mapping if a program has changed one byte of it.
 * That would undo other hosts' writes to the rest of the page. So the mount keeps a clean copy of
 * each page that it has given to the kernel, and writes only the bytes that differ from it. */
#ifndef RFS_FUSE_CLEAN_PAGES_H
#define RFS_FUSE_CLEAN_PAGES_H

#include <stddef.h>
#include <stdint.h>
#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"

#define CLEAN_PAGE_BYTES 4096u
/* The limit for the size of all copies of unchanged pages in a mount. A page that has no such copy is written back
 * whole. */
#define CLEAN_PAGES_TOTAL_BYTES_MAX (256u << 20)

struct clean_page {
	uint64_t offset;
	uint8_t bytes[CLEAN_PAGE_BYTES];
	UT_hash_handle hh;
};

/* The clean copies of one file's pages: their contents before a program changed them through a mapping. Offsets are
 * multiples of CLEAN_PAGE_BYTES. */
struct clean_pages {
	struct clean_page *by_offset;
	/* Points to the counter for the size of all clean copies in the mount. */
	uint64_t *total_bytes;
};

/* Keep clean copies of the `size` bytes of pages that the kernel gets at `offset`. The pages contain the `len` bytes of
 * `data`, and then zeros. */
void clean_pages_add(struct clean_pages *t, uint64_t offset, size_t size, const uint8_t *data,
                     size_t len);

/* Compare the pages `data` with their clean copies, and append the result to `groups`. For every FS_GROUP_BYTES of
 * data, the result has a mask byte that says which of these bytes have changed, followed by the bytes. */
void clean_pages_compare(const struct clean_pages *t, uint64_t offset, const uint8_t *data,
                         size_t len, struct buf *groups);

/* Apply the changed bytes in `groups`, the result of clean_pages_compare(), to the clean copies. Call this after the
 * cluster has written them. */
void clean_pages_update(struct clean_pages *t, uint64_t offset, const struct buf *groups);

void clean_pages_free(struct clean_pages *t);

#endif
