/* A *before-image*, or *image* for short, is the old value of a record. It belongs to the newest history point at which
 * the record had this value, and a journal record (j) lists it under that point. So the value of a record at a point is
 * its first image at or after that point. If there is no such image, it is the present record. */
#ifndef RFS_STORE_PAST_IMAGES_H
#define RFS_STORE_PAST_IMAGES_H

#include "points.h"

/* The key of a record whose old values the history keeps. `kind` is the kind of the present record, not of its
 * before-images. */
struct past_subject {
	enum record_kind kind;
	uint64_t first, second;
};

/* Moving the image of a file chunk to another history point counts as this many steps of work. */
#define STORE_CHUNK_STEPS 16u

/* Whether only a whole snapshot keeps images of this record (large_files.h). */
static inline bool store_is_late_chunk(struct past_subject of)
{
	return of.kind == RECORD_CHUNK && of.second >= PAST_LARGE_BYTES_MAX / STORE_CHUNK_BYTES;
}

static inline enum record_kind store_image_kind(enum record_kind kind)
{
	return (enum record_kind)(kind - 'A' + 'a');
}

/* Read the old value (image) that is saved for the record `of` at exactly this history point. Returns 1 if there is
 * one, otherwise 0. The value is borrowed until the next record is read. */
[[nodiscard]] int store_image_get(struct store *s, struct past_subject of, uint64_t point,
                                  struct record_image *image);
/* Whether the engine has this before-image in memory. If not, the current log entry cannot have written it. */
bool store_image_is_in_memory(struct store *s, struct past_subject of, uint64_t point);
/* Whether a large old value is saved for the record at this history point. This is cheap: it reads only the small
 * journal record, which the cache keeps. */
bool store_image_is_large(struct store *s, struct past_subject of, uint64_t point);
/* Read the first old value (image) that is saved for the record at or after the history point `point`. Returns 1 if
 * there is one, and sets *found to its point. The value is stored in `copy`. If `image` is NULL, only *found is set. */
[[nodiscard]] int store_image_seek(struct store *s, struct past_subject of, uint64_t point,
                                   struct record_image *image, uint64_t *found, struct buf *copy);

/* Add a new before-image to a history point, or remove an existing one, and update the sizes. The caller saves `point`.
 * image->value must not point into s->rec. */
void store_image_add(struct store *s, struct past_subject of, struct record_point *point,
                     const struct record_image *image);
void store_image_remove(struct store *s, struct past_subject of, struct record_point *point);
/* Replace an existing before-image of a history point. image->value may point to the value that was just read. The
 * caller saves `point`. */
void store_image_replace(struct store *s, struct past_subject of, struct record_point *point,
                         const struct record_image *image);

/* The name in the value of a directory entry; "" if the entry is absent or a placeholder. */
struct image_name {
	char text[FS_NAME_BYTES_MAX + 1];
};
struct image_name store_image_name(struct engine_bytes value);
/* Whether the removal of the name `removed` should be recorded in a before-image that holds the name `own`, at the same
 * position (cookie) in a directory. True if the names are equal, or if `own` is empty. The names can differ, because
 * names with the same hash may use the same cookie one after another. */
bool store_image_takes_removal(struct image_name own, struct image_name removed);

/* ---- the journal: one j record for each before-image, sorted by history point and then by past_subject.first ---- */

struct record_key store_journal_key(struct past_subject of, uint64_t point);
/* Open a walk over the journal records that list the old values of the history point at.point, beginning at the cursor
 * `at`. */
void store_journal_open(struct store *s, struct store_walk *w, struct past_cursor at);
/* Each journal record lists the old value of one record. Decode from the journal record's `key` which record that is.
 * Returns false if the key is damaged. */
bool store_journal_subject(const struct record_key_parts *key, struct past_subject *of);

#endif
