/* Decides which version of a file a read(2) gets. */
#include "reading.h"

#include <string.h>
#include "../../../src/base/log.h"

/* A file of up to this size is always fetched whole. That costs less than asking /proc whether the
 * caller uses pread(2). */
#define CHEAP_BYTES 65536u
/* For this long after a file was fetched, a read at its end gets end of file, even if the file has grown. This limit
 * applies only if /proc hides the caller; see needs_current(). */
#define END_KEPT_MS 100u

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
static bool has_locked_since(const struct read_call *c)
{
	const struct last_lock *l = &c->mount->lockers[(unsigned)c->tid % MOUNT_LOCKERS];

	return l->pid == c->tid && l->seq > c->reading->locks_seq;
}

static enum process_answer reads_at_offset(const struct read_call *c)
{
	return c->mount->shell->processes->reads_at_offset(c->mount, c->tid, c->ino);
}

/* Whether this read must get the current version of the file, although it starts where the previous read ended. A
 * pread(2) must.
 *
 * If /proc hides the caller, assume a pread(2). The exception is a read at the end of a version that was just fetched.
 * cat(1) must get end of file there, and not the tail of a longer version. */
static bool needs_current(const struct read_call *c)
{
	const enum process_answer answer = reads_at_offset(c);

	if (answer != PROCESS_UNKNOWN)
		return answer == PROCESS_YES;
	return c->offset < c->reading->bytes.len ||
	       mount_now_ms(c->mount) - c->reading->fetched_ms > END_KEPT_MS;
}

static bool continues(const struct read_call *c)
{
	const struct reading *r = c->reading;

	return r->version != 0 && c->offset > 0 && c->offset <= r->next &&
	       (c->offset == r->next || r->bytes.data[c->offset - 1] == '\n') &&
	       !has_locked_since(c);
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

/* Reply from `res`, which holds the file from offset 0. If it holds the whole file, keep it for the following reads. */
static enum read_step reply_with_new(const struct read_call *c, const struct fs_result *res,
                                     struct read_reply *reply)
{
	struct reading *r = c->reading;
	struct mount *m = c->mount;

	reading_end(m, r);
	*reply = part_of(c, res->data, res->data_len);
	if (reply->len == 0 || res->data_len != res->attr.size)
		return READ_REPLY;
	if (m->reading_bytes + res->data_len > READING_TOTAL_BYTES_MAX) {
		warn_of_limit(c->tid);
	} else {
		*r = (struct reading){.version = res->attr.version,
		                      .next = c->offset + reply->len,
		                      .locks_seq = c->locks_seq,
		                      .fetched_ms = mount_now_ms(m)};
		buf_put(&r->bytes, res->data, res->data_len);
		m->reading_bytes += res->data_len;
	}
	return READ_REPLY;
}

/* Whether the mount should fetch the whole file for this read, so that the following reads get the same
 * version. */
static bool needs_whole(const struct read_call *c, uint64_t file_size)
{
	return c->offset == 0 && file_size <= FS_READ_BYTES_MAX &&
	       (file_size <= CHEAP_BYTES || file_size <= c->size ||
	        reads_at_offset(c) == PROCESS_NO);
}

enum read_step reading_begin(const struct read_call *c, uint64_t file_size)
{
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
	if (c->offset == 0)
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

static enum read_step take_whole(const struct read_call *c, const struct fs_result *res,
                                 struct read_reply *reply)
{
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
