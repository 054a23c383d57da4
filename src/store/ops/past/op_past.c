/* The operations that configure the history, name and drop its points, and list them and their changes: PAST_SET,
 * PAST_NAME, PAST_UNNAME, PAST_DROP, PAST_LIST, PAST_FIND and PAST_CHANGES. */
#include "../../past/tags.h"
#include "../common/op_fn.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include "../../older/history.h"
#include "../../past/drop.h"
#include "../../past/hidden.h"
#include "../../past/large_files.h"
#include "../../past/pages.h"
#include "../../records/authors.h"
#include "../../records/notes.h"
#include "../../records/steady.h"
#include "../common/permit.h"

#define LISTED_MAX 4096u

/* ---- the settings of the history ---- */

static void remove_name(struct store *s, size_t i)
{
	struct record_point *p = store_point_at(s, s->points->names[i].point);

	s->points->names[i] = (struct record_point_name){0};
	store_point_name_save(s, i);
	if (p != NULL && p->is_whole != 0 && !store_point_has_name(s, p->stamp.index))
		store_point_set_whole(s, p, false);
}

static void end_history(struct store *s)
{
	for (size_t i = 0; i < PAST_NAMES_MAX; i++)
		remove_name(s, i);
	for (size_t i = 0; i < s->points->n; i++)
		store_point_drop(s, &s->points->at[i]);
	s->past.pending = (struct record_stamp){0};
}

/* The first command of a new cluster turns its history on. */
static void note_founding(struct store *s)
{
	const struct record_key k = record_key(RECORD_SETTINGS, SETTING_FOUNDED, 0);

	if (!store_has(s, FEATURE_FOUNDED) || !store_is_unused(s))
		return;
	s->founded_ns = (uint64_t)s->now_ns;
	store_state_put_numbers(s, &k, &s->founded_ns, sizeof(s->founded_ns));
}

int store_op_past_set(struct store *s, const struct fs_op *op, struct fs_result *)
{
	const uint64_t bytes_max = op->settings.bytes_max;
	const bool was_on = store_keeps_past(s);

	if (op->settings.mode > PAST_OFF || op->settings.keep_s > PAST_KEEP_S_MAX ||
	    (bytes_max != 0 && (bytes_max < PAST_BYTES_MIN || bytes_max > PAST_BYTES_MAX)))
		return -EINVAL;
	note_founding(s);
	if (op->settings.mode != PAST_INHERIT || s->settings.mode == PAST_INHERIT)
		s->settings.mode = op->settings.mode != PAST_INHERIT ? op->settings.mode : PAST_OFF;
	if (op->settings.keep_s != 0)
		s->settings.keep_s = op->settings.keep_s;
	if (bytes_max != 0)
		s->settings.bytes_max = bytes_max;
	store_settings_save(s);
	if (was_on && !store_keeps_past(s))
		end_history(s);
	if (!was_on && store_keeps_past(s) && !store_has_point_policy(s))
		s->past.credit = store_past_credit_max(s);
	return 0;
}

/* ---- users' snapshots, which are history points with a name ---- */

/* Returns the position of the snapshot `name` in s->points->names, or PAST_NAMES_MAX if there is none. The name ""
 * finds a free slot. */
static size_t find_name(const struct store *s, struct fs_str name)
{
	size_t i = 0;

	while (i < PAST_NAMES_MAX && fs_str_cmp(fs_str_of(s->points->names[i].name), name) != 0)
		i++;
	return i;
}

static size_t find_given_name(const struct store *s, const struct fs_op *op)
{
	return op->past.name.len > 0 ? find_name(s, op->past.name) : PAST_NAMES_MAX;
}

int store_op_past_name(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const size_t i = find_name(s, FS_STR(""));
	struct record_point_name *name;

	if (fs_name_check(op->past.name) != 0 || op->past.name.len > PAST_NAME_BYTES_MAX)
		return -EINVAL;
	if (!store_keeps_past(s))
		return RFS_ENOTKEPT;
	if (find_given_name(s, op) < PAST_NAMES_MAX)
		return -EEXIST;
	if (i == PAST_NAMES_MAX)
		return -EUSERS;
	res->value = store_point_make_current(s);
	name = &s->points->names[i];
	*name = (struct record_point_name){res->value, .date_ns = (uint64_t)s->now_ns};
	memcpy(name->name, op->past.name.p, op->past.name.len);
	store_point_name_save(s, i);
	if (store_has(s, FEATURE_WHOLE_SNAPSHOTS))
		store_point_set_whole(s, store_point_at(s, name->point), true);
	return 0;
}

int store_op_past_unname(struct store *s, const struct fs_op *op, struct fs_result *)
{
	const size_t i = find_given_name(s, op);

	if (i == PAST_NAMES_MAX)
		return -ENOENT;
	remove_name(s, i);
	return 0;
}

/* ---- dropping history points ---- */

/* Drop the history point at the log index `index`, unless a user has named it as a snapshot. If it is the newest point,
 * first add a newer one, because later changes save their old values at the newest point. */
static void drop_listed(struct store *s, uint64_t index)
{
	const struct record_point *p = store_point_at(s, index);

	if (p == NULL || p->stamp.index != index || index == s->pos.index ||
	    store_point_has_name(s, index))
		return;
	if (p == store_point_at(s, PAST_NOW) && store_point_make_current(s) == index)
		store_point_add(s, PAST_START, store_stamp_now(s), s->m.next_ino);
	store_point_drop(s, store_point_at(s, index));
}

int store_op_past_drop(struct store *s, const struct fs_op *op, struct fs_result *)
{
	struct reader r = reader_of(op->past.points, op->past.points_len),
	              images = reader_of(op->past.images, op->past.images_len);

	if (s->session != 0 || reader_left(&r) % 8 != 0 || reader_left(&r) / 8 > PAST_DROPPED_MAX ||
	    reader_left(&images) % PAST_CURSOR_BYTES != 0 ||
	    reader_left(&images) / PAST_CURSOR_BYTES > PAST_EMPTIED_MAX)
		return -EINVAL;
	if (op->past.from != 0 && store_has_point_policy(s))
		s->past.loss = (struct record_loss){op->past.from, op->past.to, store_timer_ns(s),
		                                    s->settings.bytes_max};
	while (reader_left(&images) > 0)
		store_image_empty_listed(s, past_cursor_get(&images));
	while (reader_left(&r) > 0)
		drop_listed(s, reader_u64(&r));
	store_past_drop_some(s);
	return store_status(s);
}

/* ---- reading ---- */

/* Append the description of a history point to the result. If access rules restrict the caller, omit the author of the
 * point's change, because that change may be in a directory that the caller may not read. */
static void put_point(struct store *s, const struct record_point *p,
                      const struct record_point_name *name)
{
	const struct record_stamp anonymous = {p->stamp.index, .date_ns = p->stamp.date_ns};
	struct past_point out = {
	        .kind = (enum past_point_kind)p->kind,
	        .stamp = store_stamp_export(s, s->view == NULL ? &p->stamp : &anonymous),
	        .until_index = p->until_index,
	        .until_ns = (int64_t)p->until_date_ns,
	        .bytes = p->bytes,
	        .large_bytes = p->late_bytes,
	        .is_whole = p->is_whole != 0};

	if (name != NULL) {
		out.name = fs_str_of(name->name);
		out.named_ns = (int64_t)name->date_ns;
	}
	past_point_put(&s->out, &out);
}

static struct record_point pending_point(const struct store *s)
{
	return (struct record_point){s->past.pending, .kind = PAST_PENDING};
}

static void list_named(struct store *s)
{
	for (size_t i = 0; i < PAST_NAMES_MAX; i++) {
		const struct record_point *p = store_point_at(s, s->points->names[i].point);

		if (p != NULL)
			put_point(s, p, &s->points->names[i]);
	}
}

static void list_points(struct store *s, uint64_t before, uint32_t count)
{
	const struct record_point pending = pending_point(s);

	if (count > 0 && pending.stamp.index != 0 && pending.stamp.index < before) {
		put_point(s, &pending, NULL);
		count--;
	}
	for (size_t i = store_points_before(s, before); count > 0 && i-- > 0;) {
		if (s->points->at[i].is_dropped != 0)
			continue;
		put_point(s, &s->points->at[i], NULL);
		count--;
	}
}

/* List the pairs of adjacent history points between which `source`, a job or one of its commands, may have made a
 * change. */
static void list_pairs(struct store *s, struct past_source source, uint64_t before, uint32_t count)
{
	const struct tag_search q = store_tags_of_source(source);
	const struct record_point pending = pending_point(s);
	const struct record_point *p = pending.stamp.index != 0 && pending.stamp.index < before
	                                       ? &pending
	                                       : store_point_at(s, before - 1),
	                          *newer;

	for (; p != NULL && count >= 2; count -= 2) {
		p = store_tags_find(s, &q, 0, p->stamp.index);
		if (p == NULL || (p = store_point_at(s, p->stamp.index)) == NULL)
			return;
		newer = store_point_after(s, p->stamp.index);
		put_point(s, newer != NULL ? newer : &pending, NULL);
		put_point(s, p, NULL);
	}
}

int store_op_past_list(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct past_status status = store_past_status(s);
	const struct past_source source = past_source_get(op);
	const uint64_t before = op->past.to != 0 ? op->past.to : PAST_NOW;
	const uint32_t count = MIN(op->past.count, LISTED_MAX);
	struct past_activity activity;

	past_status_put(&s->out, &status);
	if ((op->flags & FS_F_NAMES) != 0) {
		list_named(s);
	} else if (past_activity_get(op, &activity)) {
		res->value = store_hidden_find(s, &activity) ? PAST_LISTED_INCOMPLETE
		                                             : PAST_LISTED_COMPLETE;
	} else if (source.job == 0) {
		list_points(s, before, count);
	} else if (s->view == NULL) {
		list_pairs(s, source, before, count);
		res->value = PAST_LISTED_PAIRS;
	} else {
		res->value = PAST_LISTED_NONE;
	}
	return 0;
}

/* Returns `stamp` with a plausible timestamp, because the leader that wrote it may have had a wrong clock. `later`
 * describes a later log entry. A timestamp is implausible if it is after that of `later`, or before `first_ns`. The
 * corrected timestamp is that of `later`, minus the time that the steady clock measured between the two entries. */
static struct record_stamp with_likely_date(struct record_stamp stamp,
                                            const struct record_stamp *later, uint64_t first_ns)
{
	const uint64_t between_ns = later->steady_ns - MIN(stamp.steady_ns, later->steady_ns);

	if (later->date_ns != 0 && (stamp.date_ns > later->date_ns ||
	                            (stamp.date_ns < first_ns && first_ns <= later->date_ns)))
		stamp.date_ns = later->date_ns - MIN(between_ns, later->date_ns);
	return stamp;
}

static const struct record_point *find_by_date(const struct store *s,
                                               const struct record_point *pending, uint64_t date_ns)
{
	const struct record_point *oldest = store_point_after(s, 0);
	/* Go backwards in time, and correct each point's timestamp with that of the next later point. The newest point
	 * is compared with the last applied command, whose timestamp is 0 (not known) after a restart. */
	struct record_stamp later = store_stamp_now(s);

	for (size_t i = s->points->n + 1; oldest != NULL && i-- > 0;) {
		const struct record_point *p = i < s->points->n ? &s->points->at[i] : pending;

		if (p->is_dropped != 0 || p->stamp.index == 0)
			continue;
		later = with_likely_date(p->stamp, &later, oldest->stamp.date_ns);
		if (later.date_ns <= date_ns)
			return p;
	}
	return NULL;
}

int store_op_past_find(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct record_point pending = pending_point(s), *p = NULL;
	const size_t name = op->past.by == PAST_BY_NAME ? find_given_name(s, op) : PAST_NAMES_MAX;
	const uint64_t from = op->past.from;
	int rc;

	switch (op->past.by) {
	case PAST_BY_INDEX:
		if (from > s->m.applied.index && from != PAST_NOW)
			return -ERANGE;
		p = pending.stamp.index != 0 && pending.stamp.index <= from
		            ? &pending
		            : store_point_at(s, from);
		break;
	case PAST_BY_DATE: p = find_by_date(s, &pending, from); break;
	case PAST_BY_NAME:
		if (name == PAST_NAMES_MAX)
			return -ENOENT;
		p = store_point_at(s, s->points->names[name].point);
		break;
	default: return -EINVAL;
	}
	if (p == NULL)
		return RFS_ENOTKEPT;
	if ((op->flags & (FS_F_RECURSIVE | FS_F_EACH)) != 0) {
		rc = name == PAST_NAMES_MAX ? store_past_gap(s, op, p) : -EINVAL;
		res->value = rc == 1;
		return rc < 0 ? rc : 0;
	}
	res->value = p->stamp.index;
	put_point(s, p, name < PAST_NAMES_MAX ? &s->points->names[name] : NULL);
	return 0;
}

int store_op_past_changes(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const int rc =
	        op->kind == FS_OP_PAST_USAGE ? store_past_usage(s, op) : store_past_changes(s, op);

	if (rc == -EACCES)
		return store_refuse(s, (struct access_refusal){ACCESS_READ, .path = op->past.path},
		                    res);
	res->value = rc == 1;
	return rc < 0 ? rc : 0;
}
