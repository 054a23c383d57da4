/* Encodes and decodes the results of the operations on the history of files (FS_OP_PAST_*). */
#include "past.h"

#include "../base/fields.h"

/* clang-format off */
#define STAMP_FIELDS                                                                               \
	FIELD(stamp.index), FIELD(stamp.date_ns), FIELD(stamp.session), FIELD_STR(stamp.author),   \
	FIELD(stamp.has_uid), FIELD(stamp.uid)
#define SOURCE_FIELDS                                                                              \
	FIELD(stamp.job), FIELD(stamp.command), FIELD_STR(stamp.program), FIELD_STR(stamp.user)

#define STRUCT past_point
static const struct field point[] = {
	[1] = FIELD(kind), STAMP_FIELDS,
	[8] = FIELD(until_index), FIELD(until_ns), FIELD(bytes), FIELD_STR(name), FIELD(named_ns),
	[13] = SOURCE_FIELDS,
	[17] = FIELD(is_whole), FIELD(large_bytes),
};
#undef STRUCT

#define STRUCT past_status
static const struct field status[] = {
	[1] = FIELD(mode), FIELD(keep_s), FIELD(bytes_max), FIELD(bytes), FIELD(n_points),
	[6] = FIELD(n_names), FIELD(oldest_index), FIELD(oldest_ns), FIELD(is_dropping),
	[10] = FIELD(is_sampling), FIELD(is_full), FIELD(keeps_large), FIELD(lost_ns), FIELD(lost_bytes),
	[15] = FIELD(large_bytes),
};
#undef STRUCT

#define STRUCT past_change
static const struct field change[] = {
	[1] = FIELD(from), FIELD(to), FIELD_STR(path), FIELD_STR(old_path), STAMP_FIELDS,
	[11] = FIELD(is_sampled),
	[12] = FIELD(before.ino), FIELD(before.version), FIELD(before.size), FIELD(before.mode),
	FIELD(before.nlink), FIELD(before.uid), FIELD(before.gid), FIELD(before.mtime_ns),
	FIELD(before.owner), FIELD(before.ttl_s), FIELD(before.rdev),
	[23] = FIELD(after.ino), FIELD(after.version), FIELD(after.size), FIELD(after.mode),
	FIELD(after.nlink), FIELD(after.uid), FIELD(after.gid), FIELD(after.mtime_ns),
	FIELD(after.owner), FIELD(after.ttl_s), FIELD(after.rdev),
	[34] = FIELD(is_written), SOURCE_FIELDS,
	[39] = FIELD(first_index), FIELD(first_ns),
};
#undef STRUCT

#define STRUCT past_trace
static const struct field trace[] = {
	[1] = FIELD(number), FIELD(content), FIELD(is_dir), FIELD(has_name), FIELD_STR(path),
	[6] = FIELD(has_value), FIELD(changed_at), FIELD(removed_at), FIELD(job), FIELD(command),
};
#undef STRUCT
/* clang-format on */

static const struct fields point_fields = FIELDS(point, struct past_point);
static const struct fields status_fields = FIELDS(status, struct past_status);
static const struct fields change_fields = FIELDS(change, struct past_change);
static const struct fields trace_fields = FIELDS(trace, struct past_trace);

const char *past_mode_name(enum past_mode mode)
{
	static const char *const names[] = {"inherit", "on", "metadata", "off"};

	return mode <= PAST_OFF ? names[mode] : "unknown";
}

#define UID_BEGIN "(uid "

void past_put_author(struct buf *b, const struct past_stamp *stamp)
{
	buf_put(b, stamp->author.p, stamp->author.len);
	if (stamp->has_uid)
		buf_printf(b, "%s" UID_BEGIN "%u)", stamp->author.len > 0 ? " " : "", stamp->uid);
}

struct fs_str past_get_author(struct fs_str text)
{
	const char *end = memmem(text.p, text.len, " " UID_BEGIN, strlen(" " UID_BEGIN));

	if (end != NULL)
		text.len = (uint32_t)(end - text.p);
	return text;
}

void past_put_source(struct buf *b, const struct past_stamp *stamp)
{
	const size_t start = b->len;

	if (stamp->user.len == 0) {
		past_put_author(b, stamp);
	} else {
		buf_put(b, stamp->author.p, stamp->author.len);
		buf_printf(b, "%s(%.*s)", b->len > start ? " " : "", (int)stamp->user.len,
		           stamp->user.p);
	}
	if (stamp->program.len > 0)
		buf_printf(b, "%s%.*s", b->len > start ? " " : "", (int)stamp->program.len,
		           stamp->program.p);
}

/* A struct past_stamp is encoded as a struct past_point whose other fields are all 0. */
void past_stamp_put(struct buf *b, const struct past_stamp *stamp)
{
	past_point_put(b, &(struct past_point){.stamp = *stamp});
}

bool past_stamp_next(struct reader *r, struct past_stamp *stamp)
{
	struct past_point p;

	if (!past_point_next(r, &p))
		return false;
	*stamp = p.stamp;
	return true;
}

void past_point_put(struct buf *b, const struct past_point *p)
{
	fields_put_item(b, &point_fields, p);
}

bool past_point_next(struct reader *r, struct past_point *p)
{
	return fields_next_item(r, &point_fields, p);
}

void past_status_put(struct buf *b, const struct past_status *st)
{
	fields_put_item(b, &status_fields, st);
}

bool past_status_next(struct reader *r, struct past_status *st)
{
	return fields_next_item(r, &status_fields, st);
}

void past_change_put(struct buf *b, const struct past_change *c)
{
	fields_put_item(b, &change_fields, c);
}

bool past_change_next(struct reader *r, struct past_change *c)
{
	return fields_next_item(r, &change_fields, c);
}

void past_trace_put(struct buf *b, const struct past_trace *t)
{
	fields_put_item(b, &trace_fields, t);
}

bool past_trace_next(struct reader *r, struct past_trace *t)
{
	return fields_next_item(r, &trace_fields, t);
}

void past_cursor_put(uint8_t to[PAST_CURSOR_BYTES], const struct past_cursor *c)
{
	put_le64(to, c->point);
	put_le64(to + 8, c->first);
	put_le64(to + 16, c->second);
}

struct past_cursor past_cursor_get(struct reader *r)
{
	struct past_cursor c;

	c.point = reader_u64(r);
	c.first = reader_u64(r);
	c.second = reader_u64(r);
	return c;
}
