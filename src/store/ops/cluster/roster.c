/* The roster of the cluster (src/roster/roster.h): bytes that the store keeps, but does not
 * interpret. */
#include "roster.h"

#include <errno.h>
#include <sys/param.h>
#include <xxhash.h>
#include "../../records/parts.h"
#include "op_access.h"

static void hash_parts(struct store_roster_copy *r, size_t from)
{
	for (size_t at = from; at < r->bytes.len; at += STORE_PART_BYTES)
		r->hash = XXH3_64bits_withSeed(r->bytes.data + at,
		                               MIN(r->bytes.len - at, STORE_PART_BYTES), r->hash);
}

int store_op_roster_set(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	if (s->session != 0)
		return -EINVAL;
	if (op->roster.old_hash != s->roster->hash)
		return RFS_EPRECONDITION;
	store_parts_put(s, RECORD_ROSTER, &s->roster->bytes, op->roster.data, op->roster.data_len);
	s->roster->hash = 0;
	hash_parts(s->roster, 0);
	if (op->roster.changes_len > 0)
		(void)store_change_groups(s, op->roster.changes, op->roster.changes_len, res);
	return store_status(s);
}

struct store_roster store_get_roster(const struct store *s)
{
	return (struct store_roster){s->roster->bytes.data, s->roster->bytes.len, s->roster->hash};
}

const char *store_roster_load(struct store *s, const struct store_walk *w, void *)
{
	if (!store_parts_load(&s->roster->bytes, w))
		return "a part of the roster is missing, or has a wrong length";
	hash_parts(s->roster, w->key.second);
	return NULL;
}
