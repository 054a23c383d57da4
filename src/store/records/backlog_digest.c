/* Computes, finds and stores the digest of the saved watch backlog. */
#include "backlog_digest.h"

#include "../../base/check.h"
#include "../watch_backlog.h"

#define ZONES_BYTES 16u

/* Returns the offset of the digest in part 1, or 0 if its first event has no place for one. Only the first entry of a
 * summary has no path. It has no zone either, so the digest takes that place. */
static size_t find_digest(struct engine_bytes first)
{
	struct reader r = reader_of(first.p, first.len);
	const uint8_t kind = reader_u8(&r);
	struct etcd_key key, prev;

	(void)reader_bytes(&r, 2); /* whether the values are missing */
	if (kind != HISTORY_PUT || !etcd_key_next(&r, &key) || !etcd_key_next(&r, &prev) ||
	    key.path.len != 0 || prev.path.len != ZONES_BYTES)
		return 0;
	return (size_t)((const uint8_t *)prev.path.p - first.p);
}

static void add_first_part(struct backlog_digest *d, struct engine_bytes key,
                           struct engine_bytes value)
{
	const size_t at = find_digest(value), end = at + sizeof(d->stored);

	if (at == 0)
		return;
	d->stored = get_le64(value.p + at);
	d->sum += store_weight(key, (struct engine_bytes){value.p, at}) +
	          store_weight(key, (struct engine_bytes){value.p + end, value.len - end});
}

void backlog_digest_add(struct backlog_digest *d, struct engine_bytes key,
                        struct engine_bytes value)
{
	struct record_key_parts k;
	struct backlog_header header;

	if (key.p[0] != RECORD_HISTORY || record_key_parse(key, &k) != NULL || k.first != 0)
		return;
	if (k.second != 0)
		d->parts++;
	else if (record_get_numbers(value, &header, sizeof(header)) == NULL)
		d->stored_parts = header.parts;
	if (k.second == 1)
		add_first_part(d, key, value);
	else
		d->sum += store_weight(key, value);
}

const char *backlog_digest_compare(const struct backlog_digest *d)
{
	if (d->parts != d->stored_parts)
		return "the saved history of key changes is incomplete";
	if (d->stored != 0 && d->stored != d->sum)
		return "the saved history of key changes does not match its digest";
	return NULL;
}

void backlog_digest_store(struct backlog_digest d, struct buf *first)
{
	const struct record_key k = record_key(RECORD_HISTORY, 0, 1);
	const struct engine_bytes value = {first->data, first->len};
	const size_t at = find_digest(value);

	rfs_check(at != 0);
	add_first_part(&d, record_key_bytes(&k), value);
	put_le64(first->data + at, d.sum);
}
