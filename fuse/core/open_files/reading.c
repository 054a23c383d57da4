/* Decides which version of a file a read(2) gets. */
#include "reading.h"

#include <string.h>
#include "../../../src/base/log.h"

/* A file of up to this size is always fetched whole. That costs less than asking /proc whether the
 * caller uses pread(2). */
#define CHEAP_BYTES 65536u

void reading_end(struct mount *m, struct reading *r)
{
	rfs_check(m->reading_bytes >= r->bytes.len);
	m->reading_bytes -= r->bytes.len;
	buf_free(&r->bytes);
	*r = (struct reading){0};
}

void reading_note_lock(struct mount *m, pid_t tid)
{
	m->lockers[(unsigned)tid % MOUNT_LOCKERS] = (struct last_lock){tid, ++m->locks_seq};
}

/* Whether the calling thread has locked any file of this mount since it began to read this one. The thread then gets
 * the latest version. Another thread's lock has that effect only if both threads use the same descriptor. */
static bool has_locked_since(const struct read_call *c, uint64_t locks_seq)
{
	const struct last_lock *l = &c->mount->lockers[(unsigned)c->tid % MOUNT_LOCKERS];

	return l->pid == c->tid && l->seq > locks_seq;
}

/* Whether the call is certainly a pread(2), or one of its relatives. */
static bool needs_current(const struct read_call *c)
{
	return c->mount->shell->processes->reads_at_offset(c->mount, c->tid, c->ino) == PROCESS_YES;
}

static bool continues(const struct read_call *c)
{
	const struct reading *r = c->reading;

	return c->may_keep && r->version != 0 && c->offset > r->start && c->offset <= r->next &&
	       !has_locked_since(c, r->locks_seq);
}

/* Returns the range that the read(2) asks for, cut out of `data`, which holds the file from offset 0. */
static struct read_reply part_of(const struct read_call *c, const uint8_t *data, size_t len)
{
	if (c->offset >= len)
		return (struct read_reply){0};
	len -= c->offset;
	return (struct read_reply){data + c->offset, len < c->size ? len : c->size};
}

static enum read_step reply_with_kept(const struct read_call *c, struct read_reply *reply)
{
	struct reading *r = c->reading;

	rfs_check(r->version != 0 && c->offset <= r->bytes.len);
	*reply = part_of(c, r->bytes.data, r->bytes.len);
	r->start = c->offset;
	r->next = c->offset + reply->len;
	if (reply->len == 0)
		reading_end(c->mount, r);
	return READ_REPLY;
}

static void warn_of_limit(pid_t tid)
{
	static struct log_limit limit;

	if (log_limit_allows(&limit, "messages about readers without a kept version"))
		log_warn(
		        "process %d can read parts of two versions of a file, because the mount "
		        "already keeps %u MiB "
		        "for other readers; close files after reading, or replace them by renaming",
		        (int)tid, READING_TOTAL_BYTES_MAX >> 20);
}

static void keep_version(const struct read_call *c, uint64_t version, const void *bytes, size_t len)
{
	*c->reading = (struct reading){.version = version, .locks_seq = c->locks_seq};
	buf_put(&c->reading->bytes, bytes, len);
	c->mount->reading_bytes += len;
}

/* Reply from `res`, which holds the file from offset 0. If it holds the whole file, keep it for the following reads. */
static enum read_step reply_with_new(const struct read_call *c, const struct fs_result *res,
                                     struct read_reply *reply)
{
	reading_end(c->mount, c->reading);
	*reply = part_of(c, res->data, res->data_len);
	if (!c->may_keep || reply->len == 0 || res->data_len != res->attr.size)
		return READ_REPLY;
	if (c->mount->reading_bytes + res->data_len > READING_TOTAL_BYTES_MAX) {
		warn_of_limit(c->tid);
		return READ_REPLY;
	}
	keep_version(c, res->attr.version, res->data, res->data_len);
	return reply_with_kept(c, reply);
}

/* Whether the mount should fetch the whole file for this read, so that the following reads get the same
 * version. */
static bool needs_whole(const struct read_call *c, uint64_t file_size)
{
	return c->offset == 0 && file_size <= FS_READ_BYTES_MAX &&
	       (file_size <= CHEAP_BYTES || file_size <= c->size ||
	        (c->may_keep && !needs_current(c)));
}

enum read_step reading_begin(const struct read_call *c, uint64_t file_size)
{
	if (c->sized != NULL && c->offset == 0)
		return READ_WHOLE;
	if (c->reading->is_outdated && continues(c) && !needs_current(c))
		return READ_CHECK;
	if (continues(c) && c->reading->bytes.len > CHEAP_BYTES && !c->reading->is_outdated)
		return READ_VERSION;
	return needs_whole(c, file_size) ? READ_WHOLE : READ_PART;
}

static bool has_kept_version(const struct read_call *c, const struct fs_result *res)
{
	return continues(c) && res->attr.version == c->reading->version;
}

static enum read_step take_part(const struct read_call *c, const struct fs_result *res,
                                struct read_reply *reply)
{
	if (has_kept_version(c, res))
		return reply_with_kept(c, reply);
	if (continues(c) ? !needs_current(c) : needs_whole(c, res->attr.size))
		return READ_WHOLE;
	reading_end(c->mount, c->reading);
	*reply = (struct read_reply){res->data, res->data_len < c->size ? res->data_len : c->size};
	return READ_REPLY;
}

static bool has_same_beginning(const struct read_call *c, const struct fs_result *res)
{
	rfs_check(c->offset <= c->reading->bytes.len);
	return res->data_len >= c->offset &&
	       memcmp(res->data, c->reading->bytes.data, c->offset) == 0;
}

/* Whether the program would take the beginning of the version in `res` for a whole value. */
static bool would_cut_off(const struct read_call *c, const struct fs_result *res)
{
	const struct sized_version *v = c->sized;

	return v != NULL && c->offset == 0 && res->data_len > v->size &&
	       memcmp(res->data, v->bytes, v->size) != 0 && !has_locked_since(c, v->locks_seq) &&
	       !needs_current(c);
}

static enum read_step take_whole(const struct read_call *c, const struct fs_result *res,
                                 struct read_reply *reply)
{
	if (would_cut_off(c, res)) {
		reading_end(c->mount, c->reading);
		keep_version(c, c->sized->version, c->sized->bytes, c->sized->size);
		c->reading->is_outdated = true;
		return reply_with_kept(c, reply);
	}
	if (continues(c) && !has_same_beginning(c, res)) {
		c->reading->is_outdated = true;
		return reply_with_kept(c, reply);
	}
	if (c->offset > 0 && res->data_len < res->attr.size) {
		reading_end(c->mount, c->reading);
		return READ_PART;
	}
	return reply_with_new(c, res, reply);
}

enum read_step reading_take_result(const struct read_call *c, enum read_step step,
                                   const struct fs_result *res, struct read_reply *reply)
{
	rfs_check(step != READ_REPLY && res->err == 0);
	if (step == READ_CHECK)
		return continues(c) ? reply_with_kept(c, reply) : READ_PART;
	if (step == READ_VERSION)
		return has_kept_version(c, res) ? reply_with_kept(c, reply) : READ_PART;
	return step == READ_WHOLE ? take_whole(c, res, reply) : take_part(c, res, reply);
}
