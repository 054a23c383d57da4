/* Reads and writes before-images (the old values of records), together with the journal records that list them for each
 * history point. */
#include "images.h"

#include <string.h>
#include <sys/param.h>
#include "../older/history.h"

/* The kinds of records whose old values the history keeps: chunks, directory entries, inodes, hard links and extended
 * attributes. The key of a journal record stores a kind as its position in this string, packed as past_subject.first <<
 * KIND_BITS | position. */
static const char journal_kinds[] = "CDINX";
#define KIND_BITS 3u

#define JOURNAL_VALUE_BYTES 10u /* approximate size of a journal record's value */
/* A before-image of more bytes than this certainly contains a value, and not only its header. */
#define LARGE_IMAGE_BYTES 1024u

static struct record_key key_of_image(struct past_subject of, uint64_t point)
{
	return record_past_key(store_image_kind(of.kind), of.first, of.second, point);
}

struct record_key store_journal_key(struct past_subject of, uint64_t point)
{
	const uint64_t kind = (uint64_t)(strchr(journal_kinds, (int)of.kind) - journal_kinds);

	return record_past_key(store_is_late_chunk(of) ? RECORD_SNAPSHOT_JOURNAL : RECORD_JOURNAL,
	                       point, of.first << KIND_BITS | kind, of.second);
}

void store_journal_open(struct store *s, struct store_walk *w, struct past_cursor at)
{
	const struct record_key prefix = record_prefix_of(RECORD_JOURNAL, at.point),
	                        from = record_past_key(RECORD_JOURNAL, at.point, at.first,
	                                               at.second);

	store_walk_open(s, w, &prefix, &from);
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
	const int rc = store_state_peek(s, &k, &v);
	const char *bad = rc > 0 ? record_get_image(v, image) : NULL;

	return bad != NULL ? store_fail_record(s, record_key_bytes(&k), bad) : rc;
}

bool store_image_is_in_memory(struct store *s, struct past_subject of, uint64_t point)
{
	const struct record_key k = key_of_image(of, point);

	s->e->gets++;
	return record_table_find(&s->e->table, record_key_bytes(&k)) != NULL;
}

bool store_image_is_large(struct store *s, struct past_subject of, uint64_t point)
{
	const struct record_key listed = store_journal_key(of, point);
	struct record_journal j;
	struct engine_bytes v;

	return store_state_peek(s, &listed, &v) == 1 && record_get_journal(v, &j) == NULL &&
	       j.bytes > LARGE_IMAGE_BYTES;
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
	if (rc > 0)
		*found = w.key.third;
	if (rc > 0 && image != NULL) {
		buf_clear(copy);
		buf_put(copy, w.value.p, w.value.len);
		bad = record_get_image((struct engine_bytes){copy->data, copy->len}, image);
	} else if (rc > 0) {
		bad = record_get_image(w.value, &(struct record_image){0});
	}
	if (bad != NULL)
		rc = store_fail_record(s, w.key_bytes, bad);
	store_walk_close(&w);
	return rc;
}

struct image_name store_image_name(struct engine_bytes value)
{
	struct image_name name = {""};
	struct record_dentry d;

	if (value.len > 0 && record_get_dentry(value, &d) == NULL && d.ino != 0)
		memcpy(name.text, d.name.p, MIN(d.name.len, FS_NAME_BYTES_MAX));
	return name;
}

bool store_image_takes_removal(struct image_name own, struct image_name removed)
{
	return own.text[0] == '\0' || strcmp(own.text, removed.text) == 0;
}

/* Describe a saved old value for store_list_point(). `j` is the journal record that lists the value. A value from
 * before FS_VERSION_0_4 does not say which job overwrote it. Such a value is charged to the job of the next history
 * point. */
static struct store_listed describe_image(const struct store *s, const struct record_point *p,
                                          struct past_cursor at, const struct record_journal *j)
{
	struct store_listed image = {at,
	                             j->load & ~1ull,
	                             j->bytes,
	                             MAX(p->stamp.date_ns, p->until_date_ns),
	                             j->load == 0 || (j->load & 1) != 0,
	                             at.first % (1u << KIND_BITS) == 0};

	if (past_author_of(image.owner) == 0 && p + 1 < s->points->at + s->points->n)
		image.owner = store_point_owner(p + 1);
	return image;
}

bool store_list_point(struct store *s, struct past_cursor *next, store_listed_fn *each, void *ctx)
{
	const struct record_point *p = store_point_at(s, next->point);
	struct store_listed image;
	struct record_journal j;
	struct store_walk w;
	bool goes_on = true;

	if (p == NULL || p->stamp.index != next->point || p->bytes == 0)
		return true;
	store_journal_open(s, &w, *next);
	while (goes_on && store_walk_next(s, &w) == 1) {
		const struct past_cursor at = {next->point, w.key.second, w.key.third};

		*next = (struct past_cursor){at.point, at.first, at.second + 1};
		if (record_get_journal(w.value, &j) != NULL || j.bytes == 0)
			continue;
		image = describe_image(s, p, at, &j);
		goes_on = each(ctx, &image);
	}
	store_walk_close(&w);
	return goes_on;
}

/* ---- writing ---- */

/* Add (`sign` 1) or subtract (`sign` -1) the size of a before-image in three totals: that of its history point, that of
 * the job that caused it, and that of the whole history. Late chunks have totals of their own. */
static void count_bytes(struct store *s, struct past_subject of, struct record_point *point,
                        const struct record_journal *j, int sign)
{
	const uint64_t bytes = sign > 0 ? j->bytes : 0 - j->bytes;

	if (store_is_late_chunk(of)) {
		s->points->n_released -= store_point_is_released(point);
		point->late_bytes += bytes;
		s->points->late_bytes += bytes;
		s->points->n_released += store_point_is_released(point);
		return;
	}
	point->bytes += bytes;
	s->past.bytes += bytes;
	store_loads_count(s, j->load, bytes);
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
	count_bytes(s, of, point, &j, 1);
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
	const int rc = store_state_peek(s, &listed, &v);
	const char *bad = rc > 0 ? record_get_journal(v, &j) : "missing from the history's journal";

	if (bad != NULL) {
		(void)store_fail_record(s, record_key_bytes(&listed), bad);
		return;
	}
	store_past_del(s, &listed, store_weight(record_key_bytes(&listed), v));
	store_past_del(s, &k, j.weight);
	count_bytes(s, of, point, &j, -1);
}

void store_image_replace(struct store *s, struct past_subject of, struct record_point *point,
                         const struct record_image *image)
{
	buf_clear(&s->rec);
	record_put_image(&s->rec, image);
	store_image_remove(s, of, point);
	add_encoded(s, of, point, &s->rec, image->load);
}
