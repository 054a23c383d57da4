/* The kernel writes back a whole page of a shared mapping if a program has changed one byte of it.
 * That would undo other hosts' writes to the rest of the page. So the mount keeps a clean copy of
 * each page that it has given to the kernel, and writes only the bytes that differ from it.
 *
 * The memory for these copies is limited. Of the least recently used pages, the mount keeps only a digest. Before it
 * writes such a page back, it reads the page from the cluster. If the digest matches, that is the clean copy. */
#ifndef RFS_FUSE_CLEAN_PAGES_H
#define RFS_FUSE_CLEAN_PAGES_H

#include <stddef.h>
#include <stdint.h>
#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"

#define CLEAN_PAGE_BYTES 4096u
#define CLEAN_COPIES_MAX ((256u << 20) / CLEAN_PAGE_BYTES) /* in one mount */

struct clean_page {
	uint64_t offset;
	uint8_t *bytes;                 /* CLEAN_PAGE_BYTES; NULL: only `digest` is left */
	uint64_t digest;                /* valid only without `bytes` */
	struct clean_page *prev, *next; /* in clean_copies.by_age, with `bytes` */
	UT_hash_handle hh;
};

/* The pages of all files in a mount that have their bytes. */
struct clean_copies {
	struct clean_page *by_age; /* the least recently used first */
	size_t n;
};

/* The clean copies of one file's pages: their contents before a program changed them through a mapping. Unless a
 * function says otherwise, offsets are multiples of CLEAN_PAGE_BYTES. */
struct clean_pages {
	struct clean_page *by_offset;
	struct clean_copies *copies;
};

/* Keep clean copies of the `size` bytes of pages that the kernel gets at `offset`. The pages contain the `len` bytes of
 * `data`, and then zeros. */
void clean_pages_add(struct clean_pages *t, uint64_t offset, size_t size, const uint8_t *data,
                     size_t len);

/* Whether only a digest is left of one of the pages in this range. */
bool clean_pages_need_recovery(const struct clean_pages *t, uint64_t offset, size_t len);

/* Get the clean copies back for the pages `dirty` that the kernel writes at `offset`. `stored` is what the cluster has
 * in these pages; it ends early only where the file ends.
 *
 * Returns false if both a program and another host have changed a page of which only a digest is left. The program's
 * bytes cannot be told from the outdated ones, so that page counts as unchanged from now on. */
bool clean_pages_recover(struct clean_pages *t, uint64_t offset, const struct buf *dirty,
                         const uint8_t *stored, size_t stored_len);

/* Drop the digests of the pages that overlap this range, which need not be aligned. Call this if a system call changes
 * the range both in the cluster and in the kernel's pages. That would later look like another host's change. */
void clean_pages_drop_digests(struct clean_pages *t, uint64_t offset, size_t len);

/* Compare the pages `data` with their clean copies, and append the result to `groups`. For every FS_GROUP_BYTES of
 * data, the result has a mask byte that says which of these bytes have changed, followed by the bytes. In a page without
 * a copy, all bytes count as changed. */
void clean_pages_compare(const struct clean_pages *t, uint64_t offset, const uint8_t *data,
                         size_t len, struct buf *groups);

/* Put the bytes `written` into the clean copies. Call this after the cluster has written those that have changed. */
void clean_pages_update(struct clean_pages *t, uint64_t offset, const struct buf *written);

/* For a handover: append the offset and the digest of each page that has no copy, and read that again. */
void clean_pages_save_digests(const struct clean_pages *t, struct buf *out);
void clean_pages_load_digests(struct clean_pages *t, struct reader in);

void clean_pages_free(struct clean_pages *t);

#endif
