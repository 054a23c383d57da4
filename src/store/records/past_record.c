/* Encodes and decodes the records of the past. */
#include "past_record.h"

#include <string.h>
#include <xxhash.h>
#include "../../base/sparse.h"

#define NUMBERS_OF(type) ((unsigned)(sizeof(type) / sizeof(uint64_t)))

/* ---- m ---- */

void record_put_past(struct buf *b, const struct record_past *m)
{
	const size_t start = b->len;

	record_put_numbers(b, m, sizeof(*m));
	buf_put_u64(b, XXH3_64bits(b->data + start, sizeof(*m)));
}

const char *record_get_past(struct engine_bytes v, struct record_past *m)
{
	if (v.len != sizeof(*m) + 8)
		return "wrong length";
	if (get_le64(v.p + sizeof(*m)) != XXH3_64bits(v.p, sizeof(*m)))
		return "wrong checksum";
	return record_get_numbers((struct engine_bytes){v.p, sizeof(*m)}, m, sizeof(*m));
}

/* ---- p and s ---- */

void record_put_point(struct buf *b, const struct record_point *p)
{
	uint64_t v[NUMBERS_OF(struct record_point)];

	memcpy(v, p, sizeof(v));
	v[0] = 0; /* the index is in the key */
	sparse_put(b, v, NUMBERS_OF(struct record_point));
}

const char *record_get_point(struct engine_bytes v, uint64_t index, struct record_point *p)
{
	struct reader r = reader_of(v.p, v.len);
	uint64_t numbers[NUMBERS_OF(struct record_point)];

	sparse_get(&r, numbers, NUMBERS_OF(struct record_point));
	memcpy(p, numbers, sizeof(*p));
	p->stamp.index = index;
	if (r.bad || reader_left(&r) > 0)
		return "wrong length";
	return index == 0 || p->kind < PAST_SAMPLE || p->kind > PAST_START ? "not a point" : NULL;
}

void record_put_point_name(struct buf *b, const struct record_point_name *n)
{
	buf_put_u64(b, n->point);
	buf_put_u64(b, n->date_ns);
	buf_put(b, n->name, strlen(n->name));
}

const char *record_get_point_name(struct engine_bytes v, struct record_point_name *n)
{
	struct reader r = reader_of(v.p, v.len);
	size_t len;

	*n = (struct record_point_name){.point = reader_u64(&r)};
	n->date_ns = reader_u64(&r);
	len = reader_left(&r);
	if (r.bad || len == 0 || len > PAST_NAME_BYTES_MAX || memchr(r.p, '\0', len) != NULL)
		return "not the name of a point";
	memcpy(n->name, r.p, len);
	return NULL;
}

/* ---- images and j ---- */

enum { IMAGE_STATE, IMAGE_FIRST_CHANGE, IMAGE_REMOVAL };
#define IMAGE_NUMBERS (IMAGE_REMOVAL + NUMBERS_OF(struct record_stamp))

void record_put_image(struct buf *b, const struct record_image *image)
{
	uint64_t v[IMAGE_NUMBERS] = {image->state, image->first_change};

	memcpy(v + IMAGE_REMOVAL, &image->removal, sizeof(image->removal));
	sparse_put(b, v, IMAGE_NUMBERS);
	buf_put(b, image->value.p, image->value.len);
}

const char *record_get_image(struct engine_bytes v, struct record_image *image)
{
	struct reader r = reader_of(v.p, v.len);
	uint64_t numbers[IMAGE_NUMBERS];

	sparse_get(&r, numbers, IMAGE_NUMBERS);
	if (r.bad || numbers[IMAGE_STATE] > IMAGE_DESTROYED)
		return "not an image";
	image->state = (enum image_state)numbers[IMAGE_STATE];
	image->first_change = numbers[IMAGE_FIRST_CHANGE];
	memcpy(&image->removal, numbers + IMAGE_REMOVAL, sizeof(image->removal));
	image->value = (struct engine_bytes){r.p, reader_left(&r)};
	return NULL;
}

void record_put_journal(struct buf *b, const struct record_journal *j)
{
	buf_put_u64(b, j->weight);
	buf_put_varint(b, j->bytes);
}

const char *record_get_journal(struct engine_bytes v, struct record_journal *j)
{
	struct reader r = reader_of(v.p, v.len);

	j->weight = reader_u64(&r);
	j->bytes = reader_varint(&r);
	return r.bad || reader_left(&r) > 0 ? "wrong length" : NULL;
}
