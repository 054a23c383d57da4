/* Compares the keys of the storage engine. */
#include "bytes.h"

#include "../base/buf.h"

int engine_bytes_cmp(struct engine_bytes a, struct engine_bytes b)
{
	size_t n = a.len < b.len ? a.len : b.len, i = 0;

	/* Compare eight bytes at a time. For short keys, this is faster than memcmp(). */
	for (; i + 8 <= n; i += 8)
		if (get_be64(a.p + i) != get_be64(b.p + i))
			return get_be64(a.p + i) < get_be64(b.p + i) ? -1 : 1;
	for (; i < n; i++)
		if (a.p[i] != b.p[i])
			return a.p[i] - b.p[i];
	return (a.len > b.len) - (a.len < b.len);
}

bool engine_is_before_end(struct engine_bytes key, struct engine_bytes end)
{
	return end.len == 0 || engine_bytes_cmp(key, end) < 0;
}
