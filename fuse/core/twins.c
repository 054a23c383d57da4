/* Finds the bytes that programs have changed in the pages of a mapping. */
#include "twins.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/model/op.h"

static struct twin *find_twin(const struct twins *t, uint64_t offset)
{
	struct twin *twin;

	HASH_FIND(hh, t->by_offset, &offset, sizeof(offset), twin);
	return twin;
}

static struct twin *find_or_add_twin(struct twins *t, uint64_t offset)
{
	struct twin *twin = find_twin(t, offset);

	if (twin != NULL || *t->total_bytes >= TWINS_TOTAL_BYTES_MAX)
		return twin;
	twin = mem_zalloc(sizeof(*twin));
	twin->offset = offset;
	HASH_ADD(hh, t->by_offset, offset, sizeof(offset), twin);
	*t->total_bytes += TWIN_BYTES;
	return twin;
}

void twins_add(struct twins *t, uint64_t offset, size_t size, const uint8_t *data, size_t len)
{
	for (size_t at = 0; at < size; at += TWIN_BYTES) {
		struct twin *twin = find_or_add_twin(t, offset + at);

		if (twin == NULL)
			continue;
		memset(twin->bytes, 0, TWIN_BYTES);
		if (at < len)
			memcpy(twin->bytes, data + at,
			       len - at < TWIN_BYTES ? len - at : TWIN_BYTES);
	}
}

void twins_compare(const struct twins *t, uint64_t offset, const uint8_t *data, size_t len,
                   struct buf *groups)
{
	const struct twin *twin = NULL;

	for (size_t at = 0; at < len; at += FS_GROUP_BYTES) {
		uint8_t group[FS_GROUP_SIZE] = {0};

		if (at % TWIN_BYTES == 0)
			twin = find_twin(t, offset + at);
		for (size_t k = 0; k < FS_GROUP_BYTES && at + k < len; k++) {
			group[1 + k] = data[at + k];
			if (twin == NULL || twin->bytes[(at + k) % TWIN_BYTES] != data[at + k])
				group[0] |= (uint8_t)(1u << k);
		}
		buf_put(groups, group, sizeof(group));
	}
}

void twins_update(struct twins *t, uint64_t offset, const struct buf *groups)
{
	struct twin *twin = NULL;

	for (size_t at = 0; at < groups->len / FS_GROUP_SIZE * FS_GROUP_BYTES; at++) {
		size_t k = at % TWIN_BYTES;

		if (k == 0)
			twin = find_twin(t, offset + at);
		if (twin != NULL)
			twin->bytes[k] = fs_groups_byte(groups->data, at, twin->bytes[k]);
	}
}

void twins_free(struct twins *t)
{
	struct twin *twin = t->by_offset, *next;

	HASH_CLEAR(hh, t->by_offset);
	for (; twin != NULL; twin = next) {
		next = twin->hh.next;
		free(twin);
		*t->total_bytes -= TWIN_BYTES;
	}
}
