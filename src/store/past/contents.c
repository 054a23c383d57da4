/* An image without contents has the state IMAGE_NOT_KEPT, so each read of them fails. */
#include "contents.h"

#include <sys/param.h>

size_t store_image_bare_bytes(struct past_subject of, const struct record_image *image)
{
	struct store_inode n;
	size_t head;

	if (of.kind == RECORD_CHUNK || of.kind == RECORD_XATTRS)
		return 0;
	return of.kind == RECORD_INODE && image->state == IMAGE_KEPT &&
	                       record_get_inode_head(image->value, of.first, &n, &head) == NULL
	               ? head
	               : image->value.len;
}

/* A snapshot reads the first image from its point on. */
static bool is_in_snapshot(struct store *s, struct past_subject of, uint64_t point)
{
	struct record_image image;
	struct buf copy = {0};
	uint64_t named = 0, first = 0;

	for (size_t i = 0; i < PAST_NAMES_MAX; i++)
		if (s->points->names[i].point <= point)
			named = MAX(named, s->points->names[i].point);
	if (named != 0 && of.first < store_point_at(s, named)->next_ino)
		(void)store_image_seek(s, of, named, &image, &first, &copy);
	buf_free(&copy);
	return first == point;
}

bool store_image_empty(struct store *s, struct past_subject of, struct record_point *point)
{
	const bool stays = is_in_snapshot(s, of, point->stamp.index);
	struct record_image image;
	bool loses;

	if (store_image_get(s, of, point->stamp.index, &image) != 1)
		return false;
	loses = !stays && image.state == IMAGE_KEPT && of.kind != RECORD_DENTRY &&
	        of.kind != RECORD_NAME;
	if (loses) {
		image.value.len = store_image_bare_bytes(of, &image);
		image.state = IMAGE_NOT_KEPT;
	}
	image.load = MAX(image.load & ~1ull, 2); /* 0 would say that it may have contents */
	store_image_replace(s, of, point, &image);
	return loses;
}

void store_image_empty_listed(struct store *s, struct past_cursor at)
{
	const struct record_key_parts key = {RECORD_JOURNAL, at.point, at.first, at.second};
	struct record_point *point = store_point_at(s, at.point);
	struct past_subject of;

	if (point == NULL || point->stamp.index != at.point || (at.first | at.second) >> 56 != 0 ||
	    !store_journal_subject(&key, &of))
		return;
	(void)store_image_empty(s, of, point);
	store_point_save(s, point);
}
