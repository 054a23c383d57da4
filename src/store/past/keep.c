/* Updates the history at the end of a log entry. Creates the points (kept states of the tree) that the leader has asked
 * for, and saves the old values of the records that the entry has changed as before-images. */
#include "keep.h"

#include <sys/param.h>
#include "../../base/units.h"
#include "../inodes/zones.h"
#include "../names/dentry.h"
#include "../older/history.h"
#include "../records/authors.h"
#include "../records/notes.h"
#include "drop.h"
#include "hidden.h"
#include "large_files.h"
#include "tags.h"

/* ---- saving the old values of records ---- */

/* Whether a history point after `point` already has an old value of the record. Reads at `point` use that value. So the
 * caller must not save a newer value at `point`, which would hide the correct one.
 *
 * This happens when the history is turned off for a directory. File chunks that were already queued for deletion still
 * have their old zone number, so their history mode differs from the directory's. */
static bool has_later_image(struct store *s, struct past_subject of,
                            const struct record_point *point)
{
	uint64_t found;

	if (point == &s->points->at[s->points->n - 1])
		return false;
	if (!store_has(s, FEATURE_EXACT_IMAGES))
		return store_image_is_on_its_way(s, of, point);
	return store_image_seek(s, of, point->stamp.index, NULL, &found, NULL) != 0;
}

/* Prepare the old value of a record for saving in the history. If `omits` is set, leave out file contents and extended
 * attributes. Returns false if the value need not be saved: a deleted inode that had no name does not appear in any old
 * tree. */
static bool shape_image(struct store *s, struct past_subject of, bool omits, bool is_deleted,
                        struct record_image *image)
{
	struct store_inode n;
	size_t head = 0;

	if (of.kind == RECORD_INODE && (is_deleted || omits)) {
		if (record_get_inode_head(image->value, of.first, &n, &head) != NULL)
			return store_fail(s, RFS_ECORRUPT, "inode %llu is damaged",
			                  (unsigned long long)of.first) == 0;
		if (is_deleted && n.attr.nlink == 0)
			return false;
	}
	if (omits && of.kind != RECORD_DENTRY && of.kind != RECORD_NAME) {
		image->state = IMAGE_NOT_KEPT;
		image->value.len = head;
	}
	return true;
}

/* Whether the history must omit the old file contents of this record, because the disks are full. Copies of removed
 * files would use up the space that deleting them is meant to free. Files that a user's snapshot may contain are
 * exempt. */
static bool must_omit_contents(const struct store *s, const struct store_note *note)
{
	for (size_t i = 0; s->origin.lacks_room && i < PAST_NAMES_MAX; i++) {
		const struct record_point *named = store_point_at(s, s->points->names[i].point);

		if (named != NULL && note->first < named->next_ino)
			return false;
	}
	return s->origin.lacks_room;
}

static bool removes_name(const struct store_note *note, const struct engine_record *now)
{
	struct record_dentry d;

	return note->kind == RECORD_DENTRY &&
	       (!now->exists ||
	        (record_get_dentry(engine_record_value(now), &d) == NULL && d.ino == 0));
}

/* Whether the changed record in `note` is the directory entry of a name whose hash collides with another name's. There
 * are two signs of that: the name was removed but left a placeholder entry, or its position (cookie) is not the first
 * one for its hash.
 *
 * Names with the same hash can use the same cookie, one after the other. So a comparison of two points pairs directory
 * entries by name, and the image of a name records only removals of that name. */
static bool is_colliding(const struct store *s, const struct store_note *note)
{
	const struct engine_record *now = s->e->batch[note->change].record;

	return store_has(s, FEATURE_COLLIDING_NAMES) &&
	       (note->second % STORE_DENTRY_ORDINALS != 0 ||
	        (now->exists && removes_name(note, now)));
}

/* The current log entry removed a name. Returns the name that the directory entry had before this log entry. That is ""
 * if one transaction both created and removed the name. The history must not record such a removal, because that would
 * overwrite the time and the author of an earlier removal. */
static struct image_name name_before_entry(struct store *s, const struct store_note *note)
{
	const struct store_note *first = s->notes->at;
	struct engine_bytes old;

	while (first->kind != note->kind || first->first != note->first ||
	       first->second != note->second)
		first++;
	return engine_get_before(s->e, first->change, &old, &s->fail) > 0 ? store_image_name(old)
	                                                                  : (struct image_name){""};
}

/* Whether the changed record is a new name for which the newest history point certainly has no old value yet. */
static bool is_new_name(const struct store *s, const struct store_note *note)
{
	const struct engine_record *old = s->e->batch[note->change].old;

	return note->kind == RECORD_DENTRY && s->points->lacks_removal && old != NULL &&
	       !old->exists;
}

/* Save the old value of a changed record at the history point `point`, unless the point already has one. `note`
 * identifies the record. Returns whether the point's old values have changed.
 *
 * Set `was_empty` if the point certainly had no old value of this record before the current log entry. That saves a
 * search in the database. */
static bool save_image(struct store *s, const struct store_note *note, enum past_mode mode,
                       struct record_point *point, bool was_empty)
{
	const struct engine_record *now = s->e->batch[note->change].record;
	const struct past_subject of = {note->kind, note->first, note->second};
	const bool omits = mode != PAST_ON || must_omit_contents(s, note);
	const bool is_cleanup = note->is_cleanup && store_has(s, FEATURE_HIDDEN_CHANGES);
	const bool is_stamped =
	        removes_name(note, now) && s->notes->pace != PACE_NONE && !is_cleanup;
	struct record_image image;
	struct record_load *load;
	const bool may_exist = !was_empty || store_image_is_in_memory(s, of, point->stamp.index);
	int rc;

	if (may_exist && of.kind == RECORD_CHUNK && store_image_is_large(s, of, point->stamp.index))
		return false;
	rc = may_exist ? store_image_get(s, of, point->stamp.index, &image) : 0;
	if (is_stamped && s->source.job != 0)
		s->past.has_removal |=
		        is_colliding(s, note) ? REMOVED_COLLIDING_NAME : REMOVED_NAME;
	if (rc > 0 && !now->exists && image.state == IMAGE_ABSENT && mode != PAST_OFF) {
		/* The record did not exist at the history point, and is gone again now. So the history needs no entry
		 * for it. */
		store_image_remove(s, of, point);
		return true;
	}
	if (rc > 0 && is_stamped && mode != PAST_OFF) {
		const struct image_name own = store_image_name(image.value);
		const struct image_name removed = name_before_entry(s, note);

		if ((store_has(s, FEATURE_EXACT_IMAGES) && removed.text[0] == '\0') ||
		    (store_has(s, FEATURE_COLLIDING_NAMES) &&
		     !store_image_takes_removal(own, removed)))
			return false;
		/* Read the before-image again, because name_before_entry() has invalidated image.value. */
		if (store_image_get(s, of, point->stamp.index, &image) <= 0)
			return false;
		image.removal = store_stamp_now(s);
		store_image_replace(s, of, point, &image);
		return true;
	}
	if (rc != 0 || has_later_image(s, of, point))
		return false;
	load = store_has_point_policy(s) ? NULL : store_loads_find(s, note);
	image = (struct record_image){.first_change = s->pos.index};
	rc = engine_get_before(s->e, note->change, &image.value, &s->fail);
	if (rc < 0 || (rc == 0 ? !now->exists : !shape_image(s, of, omits, !now->exists, &image)))
		return false;
	if (rc == 0)
		image = (struct record_image){IMAGE_ABSENT, .first_change = s->pos.index};
	if (is_stamped)
		image.removal = store_stamp_now(s);
	if (s->source.job != 0) {
		image.first_date_ns = (uint64_t)s->now_ns;
		image.first_command = s->source.command;
		image.is_of_cleanup = is_cleanup;
	}
	if (load != NULL)
		store_loads_assign(s, load, of, &image);
	else if (store_has_point_policy(s))
		image.load = note->owner | (store_image_bare_bytes(of, &image) < image.value.len);
	store_image_add(s, of, point, &image);
	return true;
}

/* Save the old value of a late chunk for the newest snapshot that may need it (large_files.h). */
static void save_late_image(struct store *s, const struct store_note *note, enum past_mode mode)
{
	const struct past_subject of = {note->kind, note->first, note->second};
	struct record_point *snapshot =
	        store_whole_snapshot_at(s, note->ended_at != 0 ? note->ended_at - 1 : PAST_NOW);
	struct record_image image = {.first_change = s->pos.index};
	uint64_t found;
	int rc;

	if (snapshot == NULL || of.first >= snapshot->next_ino ||
	    store_image_is_large(s, of, snapshot->stamp.index) ||
	    store_image_seek(s, of, snapshot->stamp.index, NULL, &found, NULL) != 0)
		return;
	rc = engine_get_before(s->e, note->change, &image.value, &s->fail);
	if (rc < 0)
		return;
	if (rc == 0 || mode != PAST_ON)
		image = (struct record_image){rc == 0 ? IMAGE_ABSENT : IMAGE_NOT_KEPT,
		                              .first_change = s->pos.index};
	store_image_add(s, of, snapshot, &image);
	store_point_save(s, snapshot);
}

/* Whether an earlier log entry has already saved the old value of this record at the history point `point`. That is
 * normally so if the record has changed after the point's log index.
 *
 * The exception is background cleanup that ran after that index, but before the point was created. Such cleanup has
 * saved the value at an older point. */
static bool has_changed_since(const struct store *s, const struct store_note *note,
                              const struct record_point *point)
{
	if (store_has(s, FEATURE_EXACT_IMAGES) &&
	    (point->until_index == 0 || note->changed_at < point->until_index))
		return false;
	return note->changed_at > point->stamp.index;
}

/* Save the old values of all records that the log entry has changed, normally at the newest history point. In a
 * directory whose history is off, they are saved without contents, and at the last point from before it was turned
 * off. */
static void save_images(struct store *s, struct record_point *newest, bool must_save_newest)
{
	const bool was_empty = newest->bytes == 0;

	for (size_t i = 0; i < s->notes->n && s->fail.code == 0; i++) {
		const struct store_note *note = &s->notes->at[i];
		uint64_t last_point = 0;
		const enum past_mode mode = store_zone_history(s, note->zone, &last_point);
		struct record_point *point =
		        mode == PAST_OFF ? store_point_at(s, last_point) : newest;

		if (store_is_late_chunk(
		            (struct past_subject){note->kind, note->first, note->second})) {
			save_late_image(s, note, mode);
			continue;
		}
		if (note->kind == RECORD_DENTRY && !s->e->batch[note->change].record->exists)
			s->points->lacks_removal = false;
		if (point != NULL)
			store_tags_note_record(s, point, note, has_changed_since(s, note, point));
		/* Skip a record whose old value is saved already, so that a frequently written file needs no search. */
		if (point != NULL && has_changed_since(s, note, point))
			continue;
		if (point == NULL || note->first >= point->next_ino ||
		    !save_image(s, note, mode, point,
		                point == newest && (was_empty || is_new_name(s, note))))
			continue;
		if (point == newest)
			must_save_newest = true;
		else
			store_point_save(s, point);
	}
	store_tags_note_entry(s);
	if (must_save_newest)
		store_point_save(s, newest);
}

/* ---- updating the history for one log entry ---- */

/* Suppose that one user command removes a name, and another creates the name again. The history may want to keep the
 * tree in between, in which the name is missing. So treat the removal like a file version that is being overwritten,
 * and pass it to store_note_replaced(). The removal is recorded only in the name's saved old value, and in no inode.
 * After a hash collision, the name may have had another cookie, so any removal counts. */
static void note_reused_names(struct store *s, const struct record_point *newest)
{
	struct record_image image;

	for (size_t i = 0; i < s->notes->n && s->past.has_removal != 0; i++) {
		const struct store_note *note = &s->notes->at[i];
		const struct past_subject of = {note->kind, note->first, note->second};

		if (note->kind != RECORD_DENTRY ||
		    removes_name(note, s->e->batch[note->change].record))
			continue;
		if ((s->past.has_removal & REMOVED_COLLIDING_NAME) != 0 || is_colliding(s, note))
			store_note_replaced_any(s);
		else if (store_image_get(s, of, newest->stamp.index, &image) > 0)
			store_note_replaced(s, image.removal.index, &image.removal.source,
			                    image.removal.author);
	}
}

static struct job_points follow_policy(struct store *s, const struct record_point *newest)
{
	const struct point_policy *policy = &s->origin.point_policy;
	const enum past_keep keep =
	        policy->keep != PAST_KEEP_UNKNOWN ? policy->keep : PAST_KEEP_CHANGE;
	const struct store_notes *notes = s->notes;

	if (keep <= PAST_KEEP_VERSIONS)
		note_reused_names(s, newest);
	return (struct job_points){.before = keep >= PAST_KEEP_TREE ||
	                                     (keep == PAST_KEEP_VERSIONS &&
	                                      MAX(notes->own_version, notes->of_other_job.version) >
	                                              newest->stamp.index),
	                           .after = keep >= PAST_KEEP_CHANGE,
	                           .is_precious = keep != PAST_KEEP_NOTHING,
	                           .sample_ns = policy->sample_s * NS_PER_S};
}

static struct job_points choose_points(struct store *s, const struct fs_op *op)
{
	const struct record_point *newest = &s->points->at[s->points->n - 1];

	if (store_has_point_policy(s))
		return follow_policy(s, newest);
	if (store_past_is_full(s) || store_has_too_many_points(s))
		return (struct job_points){0};
	if (store_has(s, FEATURE_SOURCES))
		note_reused_names(s, newest);
	return store_former_choose(s, op);
}

static void keep_visible_change(struct store *s, const struct fs_op *op)
{
	const struct record_stamp now = store_stamp_now(s);
	const struct job_points points = choose_points(s, op);
	const bool gets_before = s->past.pending.index != 0 && points.before;
	const uint64_t bytes_before = s->past.bytes;
	struct record_point *newest;
	bool is_first;

	if (gets_before || (s->past.pending.index != 0 && points.sample_ns != 0 &&
	                    now.steady_ns - s->past.point_ns >= points.sample_ns))
		store_point_add(s,
		                points.after || s->past.has_precious != 0 ||
		                                (points.before && points.is_precious)
		                        ? PAST_BEFORE
		                        : PAST_SAMPLE,
		                s->past.pending, s->notes->next_ino);
	newest = &s->points->at[s->points->n - 1];
	is_first = newest->until_index == 0;
	if (is_first) {
		newest->until_index = now.index;
		newest->until_date_ns = now.date_ns;
		newest->until_steady_ns = now.steady_ns;
	}
	if (store_has_point_policy(s))
		s->past.owner = s->notes->owner;
	else
		store_loads_note_change(s, op);
	save_images(s, newest, store_hidden_note_entry(s, newest) || is_first);
	s->past.pending = now;
	s->past.has_precious |= points.is_precious;
	if (points.after)
		store_point_add(s, PAST_CHANGE, now, s->m.next_ino);
	if (!store_has_point_policy(s))
		store_former_charge(s, &points, MAX(s->past.bytes, bytes_before) - bytes_before);
}

void store_past_keep(struct store *s, const struct fs_op *op)
{
	const struct store_points *all = s->points;

	if (!store_keeps_past(s) || s->fail.code != 0)
		return;
	if (all->n == 0 || all->at[all->n - 1].is_dropped != 0)
		store_point_add(s, PAST_START, store_stamp_now(s), s->m.next_ino);
	else if (s->notes->pace != PACE_NONE)
		keep_visible_change(s, op);
	else if (s->notes->n > 0)
		save_images(s, &all->at[all->n - 1], false);
	if (op->kind == FS_OP_PAST_DROP && !store_has_point_policy(s))
		store_loads_shed(s);
}
