#include "large_files.h"

#include "../records/notes.h"

struct record_point *store_whole_snapshot_at(const struct store *s, uint64_t index)
{
	struct record_point *newest = NULL;

	for (size_t i = 0; i < PAST_NAMES_MAX; i++) {
		const uint64_t named = s->points->names[i].point;
		struct record_point *p =
		        named != 0 && named <= index ? store_point_at(s, named) : NULL;

		if (p != NULL && p->is_whole != 0 && (newest == NULL || p > newest))
			newest = p;
	}
	return newest;
}

void store_point_set_whole(struct store *s, struct record_point *p, bool is_whole)
{
	const struct record_point *newest;

	s->points->n_released -= store_point_is_released(p);
	p->is_whole = is_whole;
	s->points->n_released += store_point_is_released(p);
	store_point_save(s, p);
	newest = store_whole_snapshot_at(s, PAST_NOW);
	s->notes->snapshot_next_ino = newest != NULL ? newest->next_ino : 0;
}

/* `heir` is the previous whole snapshot, or NULL. It needs the image if that is its first one of the chunk. */
static uint64_t release_image(struct store *s, struct past_subject of, struct record_point *p,
                              struct record_point *heir)
{
	struct record_image image;
	uint64_t first = 0;

	if (heir != NULL && of.first < heir->next_ino)
		(void)store_image_seek(s, of, heir->stamp.index, NULL, &first, NULL);
	if (first == p->stamp.index && store_image_get(s, of, first, &image) == 1)
		store_image_add(s, of, heir, &image);
	store_image_remove(s, of, p);
	return first != 0 ? STORE_CHUNK_STEPS : 1;
}

static void release_point(struct store *s, struct record_point *p, uint64_t *steps)
{
	struct record_point *heir = store_whole_snapshot_at(s, p->stamp.index);
	struct past_subject of;
	struct store_walk w;

	store_walk_range(s, &w, RECORD_SNAPSHOT_JOURNAL, p->stamp.index, 0);
	while (p->late_bytes > 0 && *steps < s->limits.past_steps && s->fail.code == 0) {
		if (store_walk_next(s, &w) == 1 && store_journal_subject(&w.key, &of))
			*steps += release_image(s, of, p, heir);
		else
			(void)store_fail(s, RFS_ECORRUPT, "the journal of snapshot %llu is damaged",
			                 (unsigned long long)p->stamp.index);
	}
	store_walk_close(&w);
	if (heir != NULL)
		store_point_save(s, heir);
	store_point_save(s, p);
}

bool store_late_images_release(struct store *s, uint64_t *steps)
{
	struct store_points *all = s->points;

	for (size_t i = 0; all->n_released > 0 && i < all->n && *steps < s->limits.past_steps; i++)
		if (store_point_is_released(&all->at[i]))
			release_point(s, &all->at[i], steps);
	return all->n_released == 0;
}
