/* The keys and values of an engine are byte strings. */
#ifndef RFS_ENGINE_BYTES_H
#define RFS_ENGINE_BYTES_H

#include <stddef.h>
#include <stdint.h>

#define ENGINE_KEY_MAX   27u
#define ENGINE_VALUE_MAX ((1u << 26) - 1)

struct engine_bytes {
	const uint8_t *p;
	size_t len;
};

/* Compare keys bytewise, like memcmp(). If one key is a prefix of the other, the shorter key sorts first. */
int engine_bytes_cmp(struct engine_bytes a, struct engine_bytes b);
/* Whether `key` is less than `end`; an empty `end` is greater than every key. */
bool engine_is_before_end(struct engine_bytes key, struct engine_bytes end);

#endif
