/* The roster of the cluster (src/roster/roster.h): bytes that the store keeps, but does not interpret.
 * They are divided into records that fit into a snapshot chunk. */
#include "roster.h"

#include <errno.h>
#include <xxhash.h>

#define PART_BYTES 65536u

static void append_part(struct store *s, const void *p, size_t len)
{
	buf_put(&s->roster->bytes, p, len);
	s->roster->hash = XXH3_64bits_withSeed(p, len, s->roster->hash);
}

int store_op_roster_set(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const uint8_t *data = op->roster.data;
	size_t old_len = s->roster->bytes.len, len = op->roster.data_len;

	(void)res;
	if (s->session != 0)
		return -EINVAL;
	if (op->roster.old_hash != s->roster->hash)
		return RFS_EPRECONDITION;
	buf_clear(&s->roster->bytes);
	s->roster->hash = 0;
	for (size_t at = 0; at < len || at < old_len; at += PART_BYTES) {
		struct record_key k = record_key(RECORD_ROSTER, 0, at);

		if (at < len) {
			size_t n = len - at < PART_BYTES ? len - at : PART_BYTES;

			store_state_put(s, &k, data + at, n);
			append_part(s, data + at, n);
		} else {
			store_state_del(s, &k);
		}
	}
	return 0;
}

struct store_roster store_get_roster(const struct store *s)
{
	return (struct store_roster){s->roster->bytes.data, s->roster->bytes.len, s->roster->hash};
}

const char *store_roster_load(struct store *s, const struct store_walk *w, void *ctx)
{
	(void)ctx;
	if (w->key.first != 0 || w->key.second != s->roster->bytes.len ||
	    s->roster->bytes.len % PART_BYTES != 0 || w->value.len == 0 ||
	    w->value.len > PART_BYTES)
		return "a part of the roster is missing, or has a wrong length";
	append_part(s, w->value.p, w->value.len);
	return NULL;
}
