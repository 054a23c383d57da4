/* Keeps the points of the history (the states of the tree that can be read) in memory and in their records. */
#include "points.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/units.h"
#include "../access.h"
#include "../older/history.h"
#include "../records/authors.h"
#include "../records/notes.h"
#include "../records/steady.h"

#define LOSS_REPORT_NS (86400 * NS_PER_S)

/* ---- finding history points ---- */

size_t store_points_before(const struct store *s, uint64_t index)
{
	size_t low = 0, high = s->points->n;

	if (high > 0 && s->points->at[high - 1].stamp.index < index)
		return high;
	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (s->points->at[middle].stamp.index < index)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static size_t count_up_to(const struct store *s, uint64_t index)
{
	return index == PAST_NOW ? s->points->n : store_points_before(s, index + 1);
}

struct record_point *store_point_at(const struct store *s, uint64_t index)
{
	for (size_t i = count_up_to(s, index); i-- > 0;)
		if (s->points->at[i].is_dropped == 0)
			return &s->points->at[i];
	return NULL;
}

struct record_point *store_point_after(const struct store *s, uint64_t index)
{
	for (size_t i = count_up_to(s, index); i < s->points->n; i++)
		if (s->points->at[i].is_dropped == 0)
			return &s->points->at[i];
	return NULL;
}

bool store_point_has_name(const struct store *s, uint64_t index)
{
	for (size_t i = 0; i < PAST_NAMES_MAX; i++)
		if (s->points->names[i].point == index)
			return true;
	return false;
}

uint64_t store_past_owner_at(const struct store *s, uint64_t index)
{
	const size_t i = store_points_before(s, index);

	return i < s->points->n ? s->points->at[i].owner : s->past.owner;
}

/* ---- adding and removing history points ---- */

static struct record_key key_of_point(const struct record_point *p)
{
	return record_past_key(RECORD_POINT, p->stamp.index, 0, 0);
}

void store_point_save(struct store *s, const struct record_point *p)
{
	const struct record_key k = key_of_point(p);

	buf_clear(&s->rec);
	record_put_point(&s->rec, p);
	store_past_put(s, &k, &s->rec);
}

static struct record_point *append_point(struct store_points *all, const struct record_point *p)
{
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
	all->at[all->n] = *p;
	all->tags = mem_grow(all->tags, &all->cap_tags, all->n + 1, sizeof(*all->tags));
	all->tags[all->n] = (struct point_tags){0};
	all->n_dropped += p->is_dropped != 0;
	all->n_released += store_point_is_released(p);
	all->late_bytes += p->late_bytes;
	return &all->at[all->n++];
}

void store_point_add(struct store *s, enum past_point_kind kind, struct record_stamp stamp,
                     uint64_t next_ino)
{
	const struct record_point p = {stamp, kind, next_ino,
	                               .last_zone = store_access_table(s)->last_zone,
	                               .owner = store_has_point_policy(s) ? s->past.owner : 0};
	const struct record_key k = key_of_point(&p);

	rfs_check(store_points_before(s, stamp.index) == s->points->n);
	buf_clear(&s->rec);
	record_put_point(&s->rec, append_point(s->points, &p));
	(void)store_past_add(s, &k, &s->rec);
	s->past.bytes += STORE_POINT_BYTES;
	s->points->tags[s->points->n - 1].is_complete = true;
	s->points->lacks_removal = true;
	s->past.pending = (struct record_stamp){0};
	s->past.has_precious = s->past.has_removal = 0;
	s->past.point_ns = store_stamp_now(s).steady_ns;
}

uint64_t store_point_make_current(struct store *s)
{
	if (s->past.pending.index != 0)
		store_point_add(s, PAST_BEFORE, s->past.pending, s->notes->next_ino);
	else if (store_point_at(s, PAST_NOW) == NULL)
		store_point_add(s, PAST_START, store_stamp_now(s), s->notes->next_ino);
	return s->points->at[s->points->n - 1].stamp.index;
}

void store_points_remove_dropped(struct store *s, size_t n)
{
	struct store_points *all = s->points;
	size_t kept = 0, i = 0;

	for (; n > 0; i++) {
		const struct record_key k = key_of_point(&all->at[i]);

		if (all->at[i].is_dropped == 0) {
			all->tags[kept] = all->tags[i];
			all->at[kept++] = all->at[i];
			continue;
		}
		store_point_free_tags(s, &all->at[i]);
		store_past_put(s, &k, NULL);
		s->past.bytes -= STORE_POINT_BYTES;
		all->n_dropped--;
		n--;
	}
	if (i > kept) {
		memmove(all->at + kept, all->at + i, (all->n - i) * sizeof(*all->at));
		memmove(all->tags + kept, all->tags + i, (all->n - i) * sizeof(*all->tags));
	}
	all->n -= i - kept;
}

void store_point_free_tags(struct store *s, const struct record_point *point)
{
	struct point_tags *tags = &s->points->tags[point - s->points->at];

	s->points->n_tags -= tags->set.n;
	tag_set_free(&tags->set);
	*tags = (struct point_tags){0};
	if (s->points->tagged.point == point->stamp.index)
		s->points->tagged = (struct past_cursor){0};
}

void store_points_free(struct store *s)
{
	for (size_t i = 0; i < s->points->n; i++)
		store_point_free_tags(s, &s->points->at[i]);
	free(s->points->tags);
	free(s->points->at);
}

void store_point_name_save(struct store *s, size_t i)
{
	const struct record_key k = record_past_key(RECORD_POINT_NAME, i, 0, 0);

	rfs_check(i < PAST_NAMES_MAX);
	buf_clear(&s->rec);
	record_put_point_name(&s->rec, &s->points->names[i]);
	store_past_put(s, &k, s->points->names[i].point != 0 ? &s->rec : NULL);
}

/* ---- status and statistics ---- */

bool store_has_too_many_points(const struct store *s)
{
	return s->points->n > PAST_POINTS_MAX + PAST_POINTS_MAX / 4;
}

/* Report in the history's status that old file contents were discarded because one job had changed too much. This is
 * reported for a day, or until the history's size limit is raised. */
static void report_loss(const struct store *s, struct past_status *st)
{
	const struct record_loss *loss = &s->past.loss;

	if (!store_has_point_policy(s)) {
		store_loads_report(s, st);
	} else if (loss->bytes_max >= s->settings.bytes_max &&
	           store_timer_ns(s) - loss->steady_ns < LOSS_REPORT_NS) {
		st->lost_ns = (int64_t)loss->date_ns;
		st->lost_bytes = loss->bytes;
	}
}

struct past_status store_past_status(const struct store *s)
{
	const struct record_point *oldest = store_point_after(s, 0);
	struct past_status st = {.mode = store_keeps_past(s) ? (enum past_mode)s->settings.mode
	                                                     : PAST_OFF,
	                         .keep_s = s->settings.keep_s,
	                         .bytes_max = s->settings.bytes_max,
	                         .bytes = s->past.bytes,
	                         .keeps_large = s->settings.large_from != 0,
	                         .n_points = s->points->n - s->points->n_dropped,
	                         .is_dropping = s->points->n_dropped + s->points->n_released > 0,
	                         .large_bytes = s->points->late_bytes};

	for (size_t i = 0; i < PAST_NAMES_MAX; i++)
		st.n_names += s->points->names[i].point != 0;
	if (oldest == NULL)
		return st;
	st.oldest_index = oldest->stamp.index;
	st.oldest_ns = (int64_t)oldest->stamp.date_ns;
	st.is_full = store_has_too_many_points(s);
	report_loss(s, &st);
	return st;
}

bool store_is_unused(const struct store *s)
{
	return s->settings.mode == PAST_INHERIT && s->m.next_ino == FS_ROOT_INO + 1;
}

uint64_t store_cluster_id(const struct store *s)
{
	if (s->founded_ns != 0)
		return s->founded_ns;
	return store_is_unused(s) ? FS_CLUSTER_EMPTY : FS_CLUSTER_OLD;
}

uint64_t store_point_owner(const struct record_point *p)
{
	const struct record_stamp *by = &p->stamp;
	const uint64_t author[] = {by->author, by->author_uid, by->source.program},
	               job[] = {by->source.job, by->session};

	return p->owner != 0 ? p->owner
	                     : past_owner_of(XXH3_64bits(author, sizeof(author)),
	                                     XXH3_64bits(job, sizeof(job)));
}

bool store_get_point(const struct store *s, size_t i, struct store_point *out)
{
	const struct record_point *p;

	if (i >= s->points->n)
		return false;
	p = &s->points->at[i];
	*out = (struct store_point){.index = p->stamp.index,
	                            .kind = (enum past_point_kind)p->kind,
	                            .steady_ns = p->stamp.steady_ns,
	                            .until_steady_ns = p->until_steady_ns,
	                            .bytes = p->bytes + STORE_POINT_BYTES,
	                            .has_name = store_point_has_name(s, p->stamp.index),
	                            .is_dropped = p->is_dropped != 0};
	return true;
}

bool store_get_point_after(const struct store *s, uint64_t index, struct store_point *out)
{
	return store_get_point(s, count_up_to(s, index), out);
}

/* ---- the settings ---- */

#define SHORT_SETTINGS_BYTES offsetof(struct record_settings, large_from)

static bool are_in_range(const struct record_settings *r)
{
	return r->mode <= PAST_OFF && r->keep_s != 0 && r->keep_s <= PAST_KEEP_S_MAX &&
	       r->bytes_max <= PAST_BYTES_MAX;
}

void store_settings_save(struct store *s)
{
	const struct record_key k = record_key(RECORD_SETTINGS, SETTING_HISTORY, 0);

	rfs_check(are_in_range(&s->settings));
	store_state_put_numbers(s, &k, &s->settings,
	                        s->settings.large_from != 0 ? sizeof(s->settings)
	                                                    : SHORT_SETTINGS_BYTES);
}

void store_past_note_value(struct store *s, uint64_t bytes)
{
	if (bytes <= PAST_CONTENT_BYTES_MAX || s->settings.large_from != 0)
		return;
	s->settings.large_from = s->pos.index;
	store_settings_save(s);
}

/* ---- loading the records when the store opens ---- */

const char *store_settings_load(struct store *s, const struct store_walk *w, void *)
{
	const char *bad;

	if (w->key.first == SETTING_FOUNDED)
		return record_get_numbers(w->value, &s->founded_ns, sizeof(s->founded_ns));
	if (w->key.first != SETTING_HISTORY)
		return NULL;
	bad = record_get_numbers(w->value, &s->settings,
	                         w->value.len == SHORT_SETTINGS_BYTES ? SHORT_SETTINGS_BYTES
	                                                              : sizeof(s->settings));
	if (bad == NULL && !are_in_range(&s->settings))
		return "a setting of the history is out of range";
	return bad;
}

const char *store_past_load(struct store *s, const struct store_walk *w, void *)
{
	const char *bad = record_get_past(w->value, &s->past);

	s->past_committed = s->past;
	return bad;
}

const char *store_point_load(struct store *s, const struct store_walk *w, void *)
{
	struct record_point p;
	const char *bad = record_get_point(w->value, w->key.first, &p);

	if (bad != NULL)
		return bad;
	if (p.stamp.index > s->m.applied.index ||
	    store_points_before(s, p.stamp.index) != s->points->n ||
	    (s->past.pending.index != 0 && p.stamp.index >= s->past.pending.index))
		return "the history point is listed twice, or is newer than the last change";
	(void)append_point(s->points, &p);
	if (p.is_whole != 0)
		s->notes->snapshot_next_ino = p.next_ino;
	s->points->lacks_tags = true;
	return NULL;
}

const char *store_point_name_load(struct store *s, const struct store_walk *w, void *)
{
	if (w->key.first >= PAST_NAMES_MAX)
		return "snapshot number out of range";
	return record_get_point_name(w->value, &s->points->names[w->key.first]);
}
