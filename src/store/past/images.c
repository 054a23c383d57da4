/* Reads and writes images together with their j records. */
#include "images.h"

#include <string.h>

/* In the key of a j record, the position of the kind in this text follows the first number. */
static const char journal_kinds[] = "CDINX";
#define KIND_BITS 3u

#define JOURNAL_VALUE_BYTES 10u /* about */

static struct record_key key_of_image(struct past_subject of, uint64_t point)
{
	return record_past_key(store_image_kind(of.kind), of.first, of.second, point);
}

struct record_key store_journal_key(struct past_subject of, uint64_t point)
{
	const uint64_t kind = (uint64_t)(strchr(journal_kinds, (int)of.kind) - journal_kinds);

	return record_past_key(RECORD_JOURNAL, point, of.first << KIND_BITS | kind, of.second);
}

bool store_journal_subject(const struct record_key_parts *key, struct past_subject *of)
{
	const uint64_t kind = key->second % (1u << KIND_BITS);

	if (kind >= sizeof(journal_kinds) - 1)
		return false;
	*of = (struct past_subject){(enum record_kind)journal_kinds[kind], key->second >> KIND_BITS,
	                            key->third};
	return true;
}

/* ---- reading ---- */

int store_image_get(struct store *s, struct past_subject of, uint64_t point,
                    struct record_image *image)
{
	const struct record_key k = key_of_image(of, point);
	struct engine_bytes v;
	const int rc = store_past_get(s, &k, &v);
	const char *bad = rc > 0 ? record_get_image(v, image) : NULL;

	return bad != NULL ? store_fail_record(s, record_key_bytes(&k), bad) : rc;
}

bool store_image_is_in_memory(struct store *s, struct past_subject of, uint64_t point)
{
	const struct record_key k = key_of_image(of, point);

	s->e->gets++;
	return record_table_find(&s->e->table, record_key_bytes(&k)) != NULL;
}

int store_image_seek(struct store *s, struct past_subject of, uint64_t point,
                     struct record_image *image, uint64_t *found, struct buf *copy)
{
	const struct record_key prefix = record_key(store_image_kind(of.kind), of.first, of.second),
	                        from = key_of_image(of, point);
	const char *bad = NULL;
	struct store_walk w;
	int rc;

	store_walk_open(s, &w, &prefix, &from);
	rc = store_walk_next(s, &w);
	if (rc > 0) {
		*found = w.key.third;
		buf_clear(copy);
		buf_put(copy, w.value.p, w.value.len);
		bad = record_get_image((struct engine_bytes){copy->data, copy->len}, image);
	}
	if (bad != NULL)
		rc = store_fail_record(s, w.key_bytes, bad);
	store_walk_close(&w);
	return rc;
}

/* ---- writing ---- */

struct record_load *store_load_of(struct store *s, uint64_t mark)
{
	for (size_t i = 0; mark > 1 && i < RECORD_LOADS; i++)
		if (s->past.loads[i].id == mark >> 1)
			return &s->past.loads[i];
	return NULL;
}

/* `sign` is 1 or -1. */
static void count_bytes(struct store *s, struct record_point *point, const struct record_journal *j,
                        int sign)
{
	const uint64_t bytes = sign > 0 ? j->bytes : 0 - j->bytes;
	struct record_load *l = store_load_of(s, j->load);

	point->bytes += bytes;
	s->past.bytes += bytes;
	if (l == NULL)
		return;
	l->bytes += bytes;
	if (j->load == record_load_mark(l, true))
		l->sheddable_bytes += bytes;
}

static void add_encoded(struct store *s, struct past_subject of, struct record_point *point,
                        const struct buf *encoded, uint64_t load)
{
	const struct record_key k = key_of_image(of, point->stamp.index),
	                        listed = store_journal_key(of, point->stamp.index);
	const struct record_journal j = {store_past_add(s, &k, encoded),
	                                 k.len + encoded->len + listed.len + JOURNAL_VALUE_BYTES,
	                                 load};

	buf_clear(&s->rec);
	record_put_journal(&s->rec, &j);
	(void)store_past_add(s, &listed, &s->rec);
	count_bytes(s, point, &j, 1);
}

void store_image_add(struct store *s, struct past_subject of, struct record_point *point,
                     const struct record_image *image)
{
	buf_clear(&s->rec);
	record_put_image(&s->rec, image);
	add_encoded(s, of, point, &s->rec, image->load);
}

void store_image_remove(struct store *s, struct past_subject of, struct record_point *point)
{
	const struct record_key k = key_of_image(of, point->stamp.index),
	                        listed = store_journal_key(of, point->stamp.index);
	struct record_journal j = {0};
	struct engine_bytes v;
	const int rc = store_past_get(s, &listed, &v);
	const char *bad = rc > 0 ? record_get_journal(v, &j) : "the point does not list this image";

	if (bad != NULL) {
		(void)store_fail_record(s, record_key_bytes(&listed), bad);
		return;
	}
	store_past_del(s, &listed, store_weight(record_key_bytes(&listed), v));
	store_past_del(s, &k, j.weight);
	count_bytes(s, point, &j, -1);
}

void store_image_replace(struct store *s, struct past_subject of, struct record_point *point,
                         const struct record_image *image)
{
	buf_clear(&s->rec);
	record_put_image(&s->rec, image);
	store_image_remove(s, of, point);
	add_encoded(s, of, point, &s->rec, image->load);
}
