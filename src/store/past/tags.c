/* Computes the tags that let a search skip history points (tags.h). Tags are normally added while log entries are
 * applied. After a restart, they are rebuilt from the old values that the history has saved.
 *
 * A change of a/b/file adds tags for the directories a/b and a. If the directory b is moved between two history points,
 * a change in b may tag either the old or the new parent of b. Both are correct, because the move itself tags both
 * parents. */
#include "tags.h"

#include <sys/stat.h>
#include "../places.h"
#include "past_tree.h"

/* Limits on the number of search tags (tags.h). Each history point may have TAGS_LEAST tags. While all points together
 * have fewer than TAGS_MAX tags, a point may have one more tag for each BYTES_PER_TAG bytes of old values that it
 * saves. Once a point has reached its limit, further commands and jobs get no tags of their own, but share the
 * catch-all tags ANY_COMMAND and ANY_JOB. */
#define TAGS_LEAST    64u
#define BYTES_PER_TAG 48u
#define TAGS_MAX      (1u << 19)

/* A directory's tag is the hash of its inode number. The following special tags are hashed from numbers that no
 * directory has. */
#define ANY_DIR   (UINT64_MAX - 1) /* every search by directory matches this history point */
#define ANY_JOB   (UINT64_MAX - 2) /* some jobs made changes, but have no tag of their own */
#define MOVED_DIR (UINT64_MAX - 3) /* a directory was moved to another parent */
#define HAD_LINKS (UINT64_MAX - 4) /* a file that had several hard links was changed */
/* Marks a history point whose tags were rebuilt from the old record values that are saved for that point (see
 * tag_from_images()). Those values do not always show every job that made a change, so the point may lack the tags of
 * some jobs. */
#define DERIVED (UINT64_MAX - 5)
/* tag_of_command(job, ANY_COMMAND) is the tag which means that some commands of `job` made changes, but have no tags of
 * their own. */
#define ANY_COMMAND UINT64_MAX

/* Hash a number into a tag. The hash is a bijection, so different numbers get different tags. */
static uint64_t tag_of(uint64_t number)
{
	number *= 0x9e3779b97f4a7c15u;
	return number ^ number >> 32;
}

static uint64_t tag_of_command(uint64_t job, uint64_t command)
{
	return tag_of(tag_of(job) + command) | 1ull << 32;
}

static struct point_tags *tags_of(const struct store *s, const struct record_point *p)
{
	return &s->points->tags[p - s->points->at];
}

/* ---- searching for history points by their tags ---- */

struct tag_search store_tags_of_source(struct past_source source)
{
	return (struct tag_search){{tag_of_command(source.job, source.command),
	                            tag_of_command(source.job, ANY_COMMAND), tag_of(ANY_JOB)},
	                           source.job != 0 ? 3 : 0};
}

struct tag_search store_tags_of_dirs(uint64_t dir, uint64_t table)
{
	struct tag_search q = {{tag_of(ANY_DIR)}, 1};

	if (dir != 0)
		q.any[q.n++] = tag_of(dir);
	if (table != 0)
		q.any[q.n++] = tag_of(table);
	return dir != FS_ROOT_INO ? q : (struct tag_search){0};
}

static bool is_match(const struct point_tags *tags, const struct tag_search *q)
{
	for (size_t i = 0; i < q->n; i++)
		if (tag_set_has(&tags->set, q->any[i]))
			return true;
	return q->n == 0 || !tags->is_complete;
}

void store_tags_widen(const struct store *s, struct tag_search *q, uint64_t from, uint64_t to)
{
	const struct tag_search moves = {{tag_of(MOVED_DIR)}, 1};
	const size_t end = store_points_before(s, to);

	for (size_t i = store_points_before(s, from); q->n > 0 && i < end; i++)
		if (is_match(&s->points->tags[i], &moves) && is_match(&s->points->tags[i], q))
			q->n = 0;
	if (q->n > 0)
		q->any[q->n++] = tag_of(HAD_LINKS);
}

const struct record_point *store_tags_find(const struct store *s, const struct tag_search *q,
                                           uint64_t from, uint64_t to)
{
	const size_t first = store_points_before(s, from);

	for (size_t i = store_points_before(s, to); i-- > first;)
		if (is_match(&s->points->tags[i], q))
			return &s->points->at[i];
	return NULL;
}

bool store_tags_rule_out(const struct store *s, const struct record_point *p,
                         struct past_source source)
{
	const struct tag_search q = store_tags_of_source(source);

	return !is_match(tags_of(s, p), &q) && !tag_set_has(&tags_of(s, p)->set, tag_of(DERIVED));
}

/* ---- adding tags to one history point ---- */

struct tagging {
	struct store *s;
	const struct record_point *point;
	/* While the tags of `point` are being rebuilt, `from` is the file system as it was at `point`, and `to` is the
	 * file system at the next history point. Both are NULL when tags are added for a log entry that is being
	 * applied. */
	struct past_tree *from, *to;
};

static bool add_tag(const struct tagging *t, uint64_t tag)
{
	const bool is_new = tag_set_add(&tags_of(t->s, t->point)->set, tag);

	t->s->points->n_tags += is_new;
	return is_new;
}

static uint64_t count_allowed(const struct tagging *t)
{
	return TAGS_LEAST + (t->s->points->n_tags < TAGS_MAX ? t->point->bytes / BYTES_PER_TAG : 0);
}

static void tag_source(const struct tagging *t, const struct record_source *source)
{
	const struct tag_set *set = &tags_of(t->s, t->point)->set;
	const uint64_t own = tag_of_command(source->job, source->command),
	               shared = tag_of_command(source->job, ANY_COMMAND);

	if (source->job == 0 || tag_set_has(set, shared) || tag_set_has(set, own))
		return;
	if (set->n < count_allowed(t)) {
		(void)add_tag(t, tag_of_command(source->job, 0));
		(void)add_tag(t, own);
	} else {
		(void)add_tag(t, set->n < 2 * count_allowed(t) ? shared : tag_of(ANY_JOB));
	}
}

/* Read the inode `ino`, without the contents of the file, into `n`. `tree` selects an earlier state of the file system;
 * NULL selects the current state. */
static bool read_head(struct store *s, struct past_tree *tree, uint64_t ino, struct store_inode *n)
{
	const struct record_key key = record_key(RECORD_INODE, ino, 0);
	struct record_image image = {0};
	const bool is_read =
	        tree != NULL ? store_past_record(tree, (struct past_subject){RECORD_INODE, ino, 0},
	                                         &image) == 0
	                     : store_state_peek(s, &key, &image.value) == 1;

	return is_read && image.state != IMAGE_ABSENT &&
	       record_get_inode_head(image.value, ino, n, &(size_t){0}) == NULL;
}

static void tag_dir(const struct tagging *t, uint64_t dir)
{
	struct store_inode n;

	while (dir > FS_ROOT_INO && dir != STORE_ASIDE && add_tag(t, tag_of(dir)) &&
	       read_head(t->s, t->from, dir, &n))
		dir = n.parent;
}

static void tag_inode(const struct tagging *t, const struct store_inode *before,
                      const struct store_inode *after)
{
	if (S_ISDIR(after->attr.mode)) {
		tag_dir(t, after->attr.ino);
		if (before->parent != after->parent && after->attr.nlink > 0)
			(void)add_tag(t, tag_of(MOVED_DIR));
		return;
	}
	tag_dir(t, before->parent);
	tag_dir(t, after->parent);
	if (before->attr.nlink > 1)
		(void)add_tag(t, tag_of(after->attr.nlink > 1 ? ANY_DIR : HAD_LINKS));
}

/* ---- adding tags while a log entry is applied ---- */

void store_tags_note_entry(struct store *s)
{
	tag_source(&(struct tagging){s, .point = &s->points->at[s->points->n - 1]}, &s->source);
}

/* Decode an inode as it was before and after the change that `note` describes. The engine's uncommitted batch holds the
 * new value. The batch also holds the old value if the inode was in memory before the change; otherwise the old value
 * is read from the database. Returns false if either value is missing. */
static bool read_versions(struct store *s, const struct store_note *note,
                          struct store_inode *before, struct store_inode *after)
{
	const struct engine_undo *change = &s->e->batch[note->change];
	struct engine_bytes old;
	size_t head;

	if (!change->record->exists)
		return false;
	if (change->old != NULL && change->old->exists)
		old = engine_record_value(change->old);
	else if (engine_get_before(s->e, note->change, &old, &s->fail) <= 0)
		return false;
	return record_get_inode_head(old, note->first, before, &head) == NULL &&
	       record_get_inode_head(engine_record_value(change->record), note->first, after,
	                             &head) == NULL;
}

void store_tags_note_record(struct store *s, const struct record_point *point,
                            const struct store_note *note, bool is_repeated)
{
	const struct tagging t = {s, .point = point};
	struct store_inode before, after;

	/* Two kinds of change need no tags:
	 *   - A change to an inode that was created after `point`. If that inode is a directory, this includes changes
	 *     to its entries.
	 *   - A repeated change to a record, because the earlier change already added the tags. This holds only if the
	 *     log entry changes a single record. A log entry that changes several records may move the inode to another
	 *     directory. */
	if (note->first >= point->next_ino || (is_repeated && s->notes->n == 1))
		return;
	if (point != &s->points->at[s->points->n - 1]) {
		/* `point` is not the newest history point. That happens if the record is in a directory whose history
		 * is turned off: the record's old value is then saved at an older point. The record may have had other
		 * parent directories at that time. So make `point` match a search for any directory. */
		(void)add_tag(&t, tag_of(ANY_DIR));
	} else if (note->kind == RECORD_DENTRY) {
		tag_dir(&t, note->first);
	} else if (note->kind == RECORD_INODE && read_versions(s, note, &before, &after)) {
		tag_inode(&t, &before, &after);
	}
}

/* Add the tags of the history point `dropped` to the point `previous`.
 *
 * Most of these tags describe old values that are deleted together with `dropped`. Such tags make searches read
 * `previous` for nothing. So if `previous` has inherited too many tags, this function discards all of its tags. It also
 * discards them if the tags of either point are incomplete. store_past_tag_some() rebuilds the discarded tags later. */
void store_tags_pass_on(struct store *s, const struct record_point *dropped,
                        const struct record_point *previous)
{
	const struct point_tags *from = tags_of(s, dropped);
	struct point_tags *to = tags_of(s, previous);
	const struct tagging t = {s, .point = previous};

	for (uint32_t i = 0; to->is_complete && i < from->set.cap; i++)
		to->n_inherited += from->set.slots[i] != 0 && add_tag(&t, from->set.slots[i]);
	if (from->is_complete && to->is_complete && to->n_inherited <= count_allowed(&t))
		return;
	store_point_free_tags(s, previous);
	s->points->lacks_tags = true;
}

/* ---- rebuilding the tags of a history point from its before-images (saved old values) ---- */

static void tag_listed(void *tagging, struct past_subject of)
{
	const struct tagging *t = tagging;
	struct store_inode before, after;
	struct record_image image;
	struct record_dentry d;

	if (of.kind == RECORD_DENTRY) {
		tag_dir(t, of.first);
		if (store_image_get(t->s, of, t->point->stamp.index, &image) == 1)
			tag_source(t, &image.removal.source);
		if (store_past_dentry(t->to, of.first, of.second, &d) == 0 && d.ino != 0 &&
		    read_head(t->s, t->to, d.ino, &after))
			tag_source(t, &after.source);
	} else if (of.kind == RECORD_INODE && read_head(t->s, t->to, of.first, &after) &&
	           read_head(t->s, t->from, of.first, &before)) {
		tag_inode(t, &before, &after);
		tag_source(t, &after.source);
	}
}

/* Whether the hidden directory .raft/keys (model/key_table.h) was created between the history points t->from and t->to.
 * If so, a search of the history between those points reports all keys in that directory as changed. But the history
 * has no old values for these keys, so their search tags cannot be rebuilt. */
static bool creates_table(const struct tagging *t)
{
	const uint64_t table = store_paths_table(t->s);

	return table >= t->from->next_ino && table < t->to->next_ino;
}

/* Rebuild the search tags of the history point `p` from the old values that `p` has saved. To limit the time of one
 * call, this function stops and returns false when the counter store_past_work() reaches `work_end`. The next call for
 * `p` then resumes where this one stopped. */
static bool tag_from_images(struct store *s, const struct record_point *p, uint64_t work_end)
{
	const struct record_point *next = store_point_after(s, p->stamp.index);
	struct past_tree from, to;
	struct tagging t = {s, p, &from, &to};
	bool has_ended;

	if (s->points->tagged.point != p->stamp.index)
		s->points->tagged = (struct past_cursor){.point = p->stamp.index};
	(void)store_past_open(s, p->stamp.index, &from);
	(void)store_past_open(s, next != NULL ? next->stamp.index : PAST_NOW, &to);
	tag_source(&t, next != NULL ? &next->stamp.source : &s->past.pending.source);
	(void)add_tag(&t, tag_of(DERIVED));
	if (creates_table(&t))
		(void)add_tag(&t, tag_of(ANY_JOB));
	has_ended = store_past_visit_list(s, &s->points->tagged, work_end, tag_listed, &t);
	store_past_close(&from);
	store_past_close(&to);
	return has_ended && s->fail.code == 0;
}

bool store_past_tag_some(struct store *s, uint64_t work)
{
	const uint64_t work_end = store_past_work(s) + work;
	struct store_points *all = s->points;

	if (!all->lacks_tags || s->fail.code != 0)
		return false;
	/* store_past_visit_list() stops early if s->out is full, so clear what an earlier request left there. */
	buf_clear(&s->out);
	for (size_t i = all->n; i-- > 0;) {
		if (all->tags[i].is_complete || all->at[i].is_dropped != 0)
			continue;
		if (store_past_work(s) >= work_end || !tag_from_images(s, &all->at[i], work_end))
			return true;
		all->tags[i].is_complete = true;
	}
	all->lacks_tags = false;
	return false;
}
