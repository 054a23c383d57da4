/* Checks the records of the history. Each before-image (the saved old value of a record) must be valid and be listed by
 * its history point, and the stored sizes and digests must be right. */
#include "verify_past.h"

#include "../../base/mem.h"
#include "../past/images.h"

static const struct record_point *find_point(const struct store *s, uint64_t index)
{
	const size_t i = store_points_before(s, index);

	return i < s->points->n && s->points->at[i].stamp.index == index ? &s->points->at[i] : NULL;
}

static const char *check_value(const struct store_walk *w, const struct record_image *image)
{
	struct record_dentry d;
	struct store_inode n;
	uint32_t count;
	size_t head;

	if (w->key.kind == RECORD_INODE_IMAGE && image->state != IMAGE_ABSENT)
		return image->state == IMAGE_KEPT
		               ? record_get_inode(image->value, w->key.first, &n)
		               : record_get_inode_head(image->value, w->key.first, &n, &head);
	if (image->state != IMAGE_KEPT)
		return image->value.len == 0
		               ? NULL
		               : "the before-image is marked as empty, but contains data";
	if (w->key.kind == RECORD_DENTRY_IMAGE)
		return record_get_dentry(image->value, &d);
	if (w->key.kind == RECORD_XATTRS_IMAGE)
		return record_check_xattrs(image->value, &count);
	if (w->key.kind == RECORD_CHUNK_IMAGE)
		return record_check_chunk(image->value);
	return image->value.len == sizeof(struct record_name) ? NULL : "wrong length";
}

static const char *check_image(struct store *s, struct verify_past *v, const struct store_walk *w)
{
	const struct record_point *p = find_point(s, w->key.third);
	struct record_image image;
	const char *bad = record_get_image(w->value, &image);

	v->images += store_weight(w->key_bytes, w->value);
	if (p == NULL || w->key.first >= p->next_ino)
		return "the before-image has no history point, or is newer than its point";
	return bad != NULL ? bad : check_value(w, &image);
}

static const char *check_journal(struct store *s, struct verify_past *v, const struct store_walk *w)
{
	const struct record_point *p = find_point(s, w->key.first);
	struct record_journal j;
	struct past_subject of;
	const char *bad = record_get_journal(w->value, &j);

	if (bad != NULL || p == NULL || !store_journal_subject(&w->key, &of))
		return bad != NULL ? bad
		                   : "the journal record has an invalid key or no history point";
	if (v->bytes == NULL)
		v->bytes = mem_calloc(s->points->n, sizeof(*v->bytes));
	v->bytes[p - s->points->at][w->key.kind == RECORD_SNAPSHOT_JOURNAL] += j.bytes;
	v->listed += j.weight;
	return NULL;
}

const char *store_verify_past_record(struct store *s, struct verify_past *v,
                                     const struct store_walk *w)
{
	const struct record_point *named;

	/* store_open() has already checked the history's main record, and no digest includes that record. */
	if (w->key.kind == RECORD_PAST)
		return NULL;
	v->digest += store_weight(w->key_bytes, w->value);
	if (w->key.kind == RECORD_POINT)
		return find_point(s, w->key.first) != NULL
		               ? NULL
		               : "the history point is not in the in-memory table";
	if (w->key.kind == RECORD_JOURNAL || w->key.kind == RECORD_SNAPSHOT_JOURNAL)
		return check_journal(s, v, w);
	if (w->key.kind != RECORD_POINT_NAME)
		return check_image(s, v, w);
	named = w->key.first < PAST_NAMES_MAX ? find_point(s, s->points->names[w->key.first].point)
	                                      : NULL;
	return named != NULL && named->is_dropped == 0
	               ? NULL
	               : "the snapshot refers to a missing history point";
}

int store_verify_past_sums(struct store *s, const struct verify_past *v)
{
	struct store_point p;
	uint64_t bytes = 0;

	for (size_t i = 0; store_get_point(s, i, &p); i++) {
		if (s->points->at[i].bytes != (v->bytes != NULL ? v->bytes[i][0] : 0) ||
		    s->points->at[i].late_bytes != (v->bytes != NULL ? v->bytes[i][1] : 0))
			return store_fail(s, RFS_ECORRUPT,
			                  "the recorded size of history point %llu is wrong",
			                  (unsigned long long)p.index);
		bytes += p.bytes;
	}
	if (v->images != v->listed)
		return store_fail(s, RFS_ECORRUPT,
		                  "the history's journal does not match its before-images");
	if (v->digest != s->past.digest || bytes != s->past.bytes)
		return store_fail(s, RFS_ECORRUPT,
		                  "the digest or the size of the history is wrong");
	return 0;
}
