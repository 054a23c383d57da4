/* Drops points from the history. A point keeps before-images: the old values of the records that changed after it.
 * Earlier points may rely on these images too, so each image of a dropped point moves to the previous point. The image
 * is deleted instead if the previous point has its own image of the record, or is older than the record. All other
 * points stay correct after each step.
 *
 * The oldest dropped point is processed first, so the previous point is never a dropped one. The records alone
 * determine where the work continues. */
#include "drop.h"

#include <sys/param.h>
#include "hidden.h"
#include "large_files.h"
#include "tags.h"

void store_point_drop(struct store *s, struct record_point *p)
{
	if (p->is_dropped != 0)
		return;
	p->is_dropped = 1;
	s->points->n_dropped++;
	store_point_save(s, p);
}

/* Copy the time and the author of a name's removal from the dropped history point to the previous point. The previous
 * point now also covers the time after the dropped one. Call this if both points have an old value of the name. The
 * rest of the previous point's value stays as it is. */
static void pass_on_removal(struct store *s, struct past_subject of,
                            const struct record_point *dropped, struct record_point *previous)
{
	struct record_image image;
	struct record_stamp removal;
	struct image_name removed;

	if (store_image_get(s, of, dropped->stamp.index, &image) != 1 || image.removal.index == 0)
		return;
	removal = image.removal;
	removed = store_image_name(image.value);
	if (store_image_get(s, of, previous->stamp.index, &image) != 1)
		return;
	if (store_has(s, FEATURE_COLLIDING_NAMES) &&
	    !store_image_takes_removal(store_image_name(image.value), removed))
		return;
	image.removal = removal;
	store_image_replace(s, of, previous, &image);
}

/* Remove the old value of one record from a dropped history point. If the previous point relies on that value, move it
 * there. Returns the work done, in steps. */
static uint64_t drop_image(struct store *s, struct past_subject of, struct record_point *dropped,
                           struct record_point *previous)
{
	struct record_image image;
	uint64_t steps = 1;

	if (previous != NULL && of.first < previous->next_ino) {
		const int has_own = store_image_get(s, of, previous->stamp.index, &image);

		if (has_own == 0 && store_image_get(s, of, dropped->stamp.index, &image) == 1)
			store_image_add(s, of, previous, &image);
		else if (has_own == 1 && of.kind == RECORD_DENTRY)
			pass_on_removal(s, of, dropped, previous);
		steps = has_own == 0 && of.kind == RECORD_CHUNK ? STORE_CHUNK_STEPS : 2;
	}
	store_image_remove(s, of, dropped);
	return steps;
}

/* Remove or move the old values of a dropped history point, until *steps reaches the limit for one log entry.
 * dropped->bytes is 0 when none is left. */
static void drop_images(struct store *s, struct record_point *dropped,
                        struct record_point *previous, uint64_t *steps)
{
	struct past_subject of;
	struct store_walk w;

	store_walk_range(s, &w, RECORD_JOURNAL, dropped->stamp.index, 0);
	while (dropped->bytes > 0 && *steps < s->limits.past_steps && s->fail.code == 0) {
		if (store_walk_next(s, &w) == 1 && store_journal_subject(&w.key, &of))
			*steps += drop_image(s, of, dropped, previous);
		else
			(void)store_fail(s, RFS_ECORRUPT,
			                 "the journal of history point %llu is damaged",
			                 (unsigned long long)dropped->stamp.index);
	}
	store_walk_close(&w);
	if (previous != NULL)
		store_point_save(s, previous);
	if (dropped->bytes > 0)
		store_point_save(s, dropped);
}

void store_past_drop_some(struct store *s)
{
	struct store_points *all = s->points;
	struct record_point *previous = NULL;
	uint64_t steps = 0;
	size_t emptied = 0;

	if (!store_late_images_release(s, &steps))
		return;
	for (size_t i = 0; emptied < all->n_dropped && steps < s->limits.past_steps; i++) {
		struct record_point *p = &all->at[i];

		if (p->is_dropped == 0) {
			previous = p;
			continue;
		}
		if (previous != NULL)
			store_tags_pass_on(s, p, previous);
		if (p->bytes > 0)
			drop_images(s, p, previous, &steps);
		if (p->bytes > 0)
			break;
		if (previous != NULL)
			store_hidden_pass_on(s, p, previous);
		emptied++;
		steps += 4;
	}
	store_points_remove_dropped(s, emptied);
}

/* ---- discarding the file contents in a before-image. Reading them then fails with RFS_ENOTKEPT. ---- */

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

/* Whether a user's snapshot needs the old value that this record has at the history point `point`. A snapshot reads the
 * record's first saved value at or after its own point. */
static bool is_in_snapshot(struct store *s, struct past_subject of, uint64_t point)
{
	uint64_t named = 0, first = 0;

	for (size_t i = 0; i < PAST_NAMES_MAX; i++)
		if (s->points->names[i].point <= point)
			named = MAX(named, s->points->names[i].point);
	if (named != 0 && of.first < store_point_at(s, named)->next_ino)
		(void)store_image_seek(s, of, named, NULL, &first, NULL);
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
	/* Clear the lowest bit of image.load, to say that this old value has no contents left to discard. The result
	 * must not be 0, because 0 means that the value may have such contents. */
	image.load = MAX(image.load & ~1ull, 2);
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
