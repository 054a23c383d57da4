/* Finds the bytes that programs have changed in the pages of a mapping. */
#include "clean_pages.h"

#include <stdlib.h>
#include <string.h>
#include "../../../src/base/check.h"
#include "../../../src/base/mem.h"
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

	if (page != NULL || *t->total_bytes >= CLEAN_PAGES_TOTAL_BYTES_MAX)
		return page;
	page = mem_zalloc(sizeof(*page));
	page->offset = offset;
	HASH_ADD(hh, t->by_offset, offset, sizeof(offset), page);
	*t->total_bytes += CLEAN_PAGE_BYTES;
	rfs_check(*t->total_bytes <= CLEAN_PAGES_TOTAL_BYTES_MAX);
	return page;
}

void clean_pages_add(struct clean_pages *t, uint64_t offset, size_t size, const uint8_t *data,
                     size_t len)
{
	for (size_t at = 0; at < size; at += CLEAN_PAGE_BYTES) {
		struct clean_page *page = find_or_add_clean_page(t, offset + at);

		if (page == NULL)
			continue;
		memset(page->bytes, 0, CLEAN_PAGE_BYTES);
		if (at < len)
			memcpy(page->bytes, data + at,
			       len - at < CLEAN_PAGE_BYTES ? len - at : CLEAN_PAGE_BYTES);
	}
}

void clean_pages_compare(const struct clean_pages *t, uint64_t offset, const uint8_t *data,
                         size_t len, struct buf *groups)
{
	const struct clean_page *page = NULL;

	for (size_t at = 0; at < len; at += FS_GROUP_BYTES) {
		uint8_t group[FS_GROUP_SIZE] = {0};

		if (at % CLEAN_PAGE_BYTES == 0)
			page = find_clean_page(t, offset + at);
		for (size_t k = 0; k < FS_GROUP_BYTES && at + k < len; k++) {
			group[1 + k] = data[at + k];
			if (page == NULL ||
			    page->bytes[(at + k) % CLEAN_PAGE_BYTES] != data[at + k])
				group[0] |= (uint8_t)(1u << k);
		}
		buf_put(groups, group, sizeof(group));
	}
}

void clean_pages_update(struct clean_pages *t, uint64_t offset, const struct buf *groups)
{
	struct clean_page *page = NULL;

	rfs_check(groups->len % FS_GROUP_SIZE == 0);
	for (size_t at = 0; at < groups->len / FS_GROUP_SIZE * FS_GROUP_BYTES; at++) {
		size_t k = at % CLEAN_PAGE_BYTES;

		if (k == 0)
			page = find_clean_page(t, offset + at);
		if (page != NULL)
			page->bytes[k] = fs_groups_byte(groups->data, at, page->bytes[k]);
	}
}

void clean_pages_free(struct clean_pages *t)
{
	struct clean_page *page = t->by_offset, *next;

	HASH_CLEAR(hh, t->by_offset);
	for (; page != NULL; page = next) {
		next = page->hh.next;
		free(page);
		rfs_check(*t->total_bytes >= CLEAN_PAGE_BYTES);
		*t->total_bytes -= CLEAN_PAGE_BYTES;
	}
}
