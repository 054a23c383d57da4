/* Writes and reads the records of a long string of bytes. */
#include "parts.h"

#include <string.h>
#include <sys/param.h>
#include "../../base/check.h"

void store_parts_put(struct store *s, enum record_kind kind, struct buf *copy, const void *p,
                     size_t len)
{
	const size_t old_len = copy->len;

	rfs_check(kind == RECORD_ACCESS || kind == RECORD_ROSTER);
	buf_clear(copy);
	buf_put(copy, p, len);
	for (size_t at = 0; at < len || at < old_len; at += STORE_PART_BYTES) {
		const struct record_key k = record_key(kind, 0, at);

		if (at < len)
			store_state_put(s, &k, copy->data + at, MIN(len - at, STORE_PART_BYTES));
		else
			store_state_del(s, &k);
	}
}

bool store_parts_load(struct buf *copy, const struct store_walk *w)
{
	if (w->key.first != 0 || w->key.second != copy->len || copy->len % STORE_PART_BYTES != 0 ||
	    w->value.len == 0 || w->value.len > STORE_PART_BYTES)
		return false;
	buf_put(copy, w->value.p, w->value.len);
	return true;
}

bool store_parts_match(const struct buf *copy, const struct store_walk *w)
{
	const uint64_t at = w->key.second;

	return at < copy->len && w->value.len <= copy->len - at &&
	       memcmp(copy->data + at, w->value.p, w->value.len) == 0;
}
