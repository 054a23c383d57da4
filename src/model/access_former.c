/* Encodes the access levels of directories that were removed or moved, and compares the access levels of two
 * directories. docs/internals/store-format.md describes the format, as record A. */
#include "access_former.h"

#include <sys/param.h>

#define UNKNOWN_ZONE UINT64_MAX
#define HAS_SINCE    0x80u /* in the byte of a level: the log index of its grant follows */

/* ---- levels ---- */

void access_levels_put(struct buf *b, const struct access_dir *dir)
{
	for (const struct access_dir *at = dir; at != NULL; at = at->parent) {
		for (size_t i = 0; i < at->n_rules; i++) {
			const struct access_rule *rule = &at->rules[i];
			const uint64_t since = access_readable_since(dir, rule->subject);

			if (rule->level == ACCESS_NONE ||
			    access_find_rule(dir, rule->subject) != rule)
				continue;
			buf_put_u64(b, rule->subject);
			buf_put_u8(b, (uint8_t)(rule->level | (since != 0 ? HAS_SINCE : 0)));
			if (since != 0)
				buf_put_varint(b, since);
		}
	}
}

struct listed_level {
	uint64_t subject, since;
	enum access_level level;
};

static bool next_level(struct reader *r, struct listed_level *l)
{
	uint32_t byte;

	if (reader_left(r) == 0)
		return false;
	l->subject = reader_u64(r);
	byte = reader_u8(r);
	l->level = (enum access_level)(byte & ~HAS_SINCE);
	l->since = (byte & HAS_SINCE) != 0 ? reader_varint(r) : 0;
	return !r->bad;
}

enum access_level access_levels_get(const struct access_table *t, struct fs_str levels, uint64_t id,
                                    uint64_t before)
{
	struct reader r = reader_of(levels.p, levels.len);
	enum access_level highest = ACCESS_NONE;

	for (struct listed_level l; next_level(&r, &l);)
		if (l.level > highest && l.since < before &&
		    access_included_since(t, l.subject, id) < before)
			highest = l.level;
	return highest;
}

static enum access_level own_level(struct fs_str levels, uint64_t subject)
{
	struct reader r = reader_of(levels.p, levels.len);

	for (struct listed_level l; next_level(&r, &l);)
		if (l.subject == subject)
			return l.level;
	return ACCESS_NONE;
}

/* The level that `subject` is sure to have by the list `levels`. */
static enum access_level least_level(const struct access_table *t, struct fs_str levels,
                                     uint64_t subject)
{
	const uint64_t everyone = access_id_of_name(FS_STR(ACCESS_EVERYONE));
	const enum access_level own = own_level(levels, subject),
	                        shared = own_level(levels, everyone);

	return shared > own && !access_includes_outsider(t, subject) ? shared : own;
}

bool access_exceeds_levels(const struct access_table *t, const struct access_dir *dir,
                           struct fs_str levels)
{
	for (const struct access_dir *at = dir; at != NULL; at = at->parent)
		for (size_t i = 0; i < at->n_rules; i++)
			if (access_find_rule(dir, at->rules[i].subject)->level >
			    least_level(t, levels, at->rules[i].subject))
				return true;
	return false;
}

bool access_exceeds_dir(const struct access_table *t, const struct access_dir *dir,
                        const struct access_dir *other)
{
	SCOPED(buf_free) struct buf levels = {0};

	access_levels_put(&levels, other);
	return access_exceeds_levels(t, dir, fs_str_of_buf(&levels));
}

bool access_closes(const struct access_table *t, const struct access_dir *dir,
                   const struct access_dir *above)
{
	for (const struct access_dir *at = dir; at != above; at = at->parent)
		for (size_t i = 0; i < at->n_rules; i++)
			if (at->rules[i].level == ACCESS_NONE)
				return true;
	return access_exceeds_dir(t, above, dir);
}

/* ---- the list ---- */

void access_former_put(struct buf *list, const struct access_former *f)
{
	buf_put_varint(list, f->zone);
	buf_put_varint(list, f->ino);
	buf_put_varint(list, f->above);
	buf_put_varint(list, f->last_point);
	buf_put_u8(list, (uint8_t)f->history);
	buf_put_u8(list, f->is_closed);
	buf_put_varint(list, f->levels.len);
	buf_put(list, f->levels.p, f->levels.len);
}

void access_former_trim(struct buf *list)
{
	struct access_former dropped = {.above = UNKNOWN_ZONE, .history = PAST_METADATA}, f;
	struct reader r = reader_of(list->data, list->len);
	struct buf rest = {0};

	if (list->len <= ACCESS_FORMER_BYTES_MAX)
		return;
	while (reader_left(&r) > ACCESS_FORMER_BYTES_MAX / 2 && access_former_next(&r, &f)) {
		dropped.is_closed |= f.is_closed;
		dropped.zone = MAX(dropped.zone, f.is_closed ? f.zone : 0);
	}
	if (dropped.is_closed)
		access_former_put(&rest, &dropped);
	buf_put(&rest, r.p, reader_left(&r));
	buf_free(list);
	*list = rest;
}
