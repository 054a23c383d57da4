/* Finds the bytes that programs have changed in the pages of a mapping. */
#include "clean_pages.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include <xxhash.h>
#include "../../../src/base/check.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"
#include "../../../src/model/op.h"

static struct clean_page *find_clean_page(const struct clean_pages *t, uint64_t offset)
{
	struct clean_page *page;

	HASH_FIND(hh, t->by_offset, &offset, sizeof(offset), page);
	return page;
}

static struct clean_page *find_or_add_clean_page(struct clean_pages *t, uint64_t offset)
{
	struct clean_page *page = find_clean_page(t, offset);

	if (page != NULL)
		return page;
	page = mem_zalloc(sizeof(*page));
	page->offset = offset;
	HASH_ADD(hh, t->by_offset, offset, sizeof(offset), page);
	return page;
}

/* ---- copies and digests ---- */

static uint64_t digest_of(const uint8_t page[CLEAN_PAGE_BYTES])
{
	return XXH3_64bits(page, CLEAN_PAGE_BYTES);
}

/* Fill `page` with the page at `at` in the `len` bytes of `data`, and with zeros beyond them. */
static void cut_page(uint8_t page[CLEAN_PAGE_BYTES], const uint8_t *data, size_t len, size_t at)
{
	const size_t n = at < len ? min_u64(len - at, CLEAN_PAGE_BYTES) : 0;

	if (n > 0)
		memcpy(page, data + at, n);
	memset(page + n, 0, CLEAN_PAGE_BYTES - n);
}

static void free_copy(struct clean_copies *c, struct clean_page *page)
{
	if (page->bytes == NULL)
		return;
	rfs_check(c->n > 0);
	DL_DELETE(c->by_age, page);
	c->n--;
	free(page->bytes);
	page->bytes = NULL;
}

/* Make `page` the most recently used one. Returns its bytes, which are undefined if it had none. */
static uint8_t *use_copy(struct clean_copies *c, struct clean_page *page)
{
	if (page->bytes != NULL) {
		DL_DELETE(c->by_age, page);
	} else {
		if (c->n == CLEAN_COPIES_MAX) {
			c->by_age->digest = digest_of(c->by_age->bytes);
			free_copy(c, c->by_age);
		}
		page->bytes = mem_alloc(CLEAN_PAGE_BYTES);
		c->n++;
	}
	DL_APPEND(c->by_age, page);
	return page->bytes;
}

void clean_pages_add(struct clean_pages *t, uint64_t offset, size_t size, const uint8_t *data,
                     size_t len)
{
	for (size_t at = 0; at < size; at += CLEAN_PAGE_BYTES)
		cut_page(use_copy(t->copies, find_or_add_clean_page(t, offset + at)), data, len,
		         at);
}

void clean_pages_drop_digests(struct clean_pages *t, uint64_t offset, size_t len)
{
	for (uint64_t at = offset - offset % CLEAN_PAGE_BYTES; at < offset + len;
	     at += CLEAN_PAGE_BYTES) {
		struct clean_page *page = find_clean_page(t, at);

		if (page != NULL && page->bytes == NULL) {
			HASH_DEL(t->by_offset, page);
			free(page);
		}
	}
}

/* ---- writing back ---- */

bool clean_pages_need_recovery(const struct clean_pages *t, uint64_t offset, size_t len)
{
	for (size_t at = 0; at < len; at += CLEAN_PAGE_BYTES) {
		const struct clean_page *page = find_clean_page(t, offset + at);

		if (page != NULL && page->bytes == NULL)
			return true;
	}
	return false;
}

bool clean_pages_recover(struct clean_pages *t, uint64_t offset, const struct buf *dirty,
                         const uint8_t *stored, size_t stored_len)
{
	bool has_conflict = false;

	for (size_t at = 0; at < dirty->len; at += CLEAN_PAGE_BYTES) {
		struct clean_page *page = find_clean_page(t, offset + at);
		const bool has_digest = page != NULL && page->bytes == NULL;
		/* Also use the pages that have a copy, or the recovery of a later one could evict them. */
		uint8_t *copy = page != NULL ? use_copy(t->copies, page) : NULL;
		uint64_t stored_digest, dirty_digest;

		if (!has_digest)
			continue;
		cut_page(copy, stored, stored_len, at);
		stored_digest = digest_of(copy);
		if (stored_digest == page->digest)
			continue;
		cut_page(copy, dirty->data, dirty->len, at);
		dirty_digest = digest_of(copy);
		has_conflict |= dirty_digest != page->digest && dirty_digest != stored_digest;
	}
	return !has_conflict;
}

void clean_pages_compare(const struct clean_pages *t, uint64_t offset, const uint8_t *data,
                         size_t len, struct buf *groups)
{
	const uint8_t *copy = NULL;

	for (size_t at = 0; at < len; at += FS_GROUP_BYTES) {
		uint8_t group[FS_GROUP_SIZE] = {0};

		if (at % CLEAN_PAGE_BYTES == 0) {
			const struct clean_page *page = find_clean_page(t, offset + at);

			copy = page != NULL ? page->bytes : NULL;
		}
		for (size_t k = 0; k < FS_GROUP_BYTES && at + k < len; k++) {
			group[1 + k] = data[at + k];
			if (copy == NULL || copy[(at + k) % CLEAN_PAGE_BYTES] != data[at + k])
				group[0] |= (uint8_t)(1u << k);
		}
		buf_put(groups, group, sizeof(group));
	}
}

void clean_pages_update(struct clean_pages *t, uint64_t offset, const struct buf *written)
{
	for (size_t at = 0; at < written->len; at += CLEAN_PAGE_BYTES) {
		struct clean_page *page = find_or_add_clean_page(t, offset + at);
		const bool had_copy = page->bytes != NULL;
		uint8_t *copy = use_copy(t->copies, page);

		if (had_copy)
			memcpy(copy, written->data + at,
			       min_u64(written->len - at, CLEAN_PAGE_BYTES));
		else
			cut_page(copy, written->data, written->len, at);
	}
}

/* ---- handover and shutdown ---- */

void clean_pages_save_digests(const struct clean_pages *t, struct buf *out)
{
	for (const struct clean_page *page = t->by_offset; page != NULL; page = page->hh.next) {
		if (page->bytes == NULL) {
			buf_put_u64(out, page->offset);
			buf_put_u64(out, page->digest);
		}
	}
}

void clean_pages_load_digests(struct clean_pages *t, struct reader in)
{
	while (reader_left(&in) >= 2 * sizeof(uint64_t)) {
		struct clean_page *page = find_or_add_clean_page(t, reader_u64(&in));

		page->digest = reader_u64(&in);
	}
}

void clean_pages_free(struct clean_pages *t)
{
	struct clean_page *page = t->by_offset, *next;

	HASH_CLEAR(hh, t->by_offset);
	for (; page != NULL; page = next) {
		next = page->hh.next;
		free_copy(t->copies, page);
		free(page);
	}
}
