/* Read a store as a sequence of snapshot chunks. The position of each chunk in the store is
 * remembered. So after a lost connection, the sender can continue with any earlier chunk. */
#include "../snapshot.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../records/backlog_digest.h"
#include "../records/state.h"
#include "chunk.h"
#include "nameless.h"

/* Where a snapshot chunk begins in the store. */
struct mark {
	enum chunk_kind kind;         /* CHUNK_NONE: the snapshot ends here */
	struct record_key from;       /* if `kind` is CHUNK_RECORDS: the key of the first record */
	uint32_t link;                /* checksum of the chunk before */
	uint64_t digest, past_digest; /* of all records before this chunk */
	struct backlog_digest backlog;
};

struct store_snapshot {
	struct store *s;
	struct store_engine *view;
	size_t chunk_bytes;
	bool omits_past, has_events;
	uint64_t past_digest; /* 0 if `omits_past` */
	struct nameless
	        nameless; /* with `omits_past`; its view is set when the first chunk is read */
	struct buf bare;  /* not empty: all records of the snapshot, as the body of one chunk */
	struct store_snapshot_info info;
	struct record_meta meta; /* the main record for the receiver */
	struct mark *marks;      /* where the chunks begin: all that were read, and the next one */
	size_t n_marks, marks_cap;
	uint64_t seq; /* number of the next chunk */
};

/* ---- open and close ---- */

static void add_mark(struct store_snapshot *sn, const struct mark *m)
{
	sn->marks = mem_grow(sn->marks, &sn->marks_cap, sn->n_marks + 1, sizeof(*sn->marks));
	sn->marks[sn->n_marks++] = *m;
}

int store_snapshot_open(struct store *s, size_t chunk_bytes, struct store_snapshot **out,
                        struct rfs_err *err)
{
	struct store_snapshot *sn;
	int rc = store_commit(s, err);

	if (rc != 0)
		return rc;
	rfs_check(chunk_bytes <= STORE_SNAPSHOT_CHUNK_BYTES_MAX);
	sn = mem_zalloc(sizeof(*sn));
	sn->s = s;
	sn->view = engine_reader_open(s->e);
	sn->chunk_bytes = chunk_bytes != 0 ? chunk_bytes : STORE_SNAPSHOT_CHUNK_BYTES_MAX;
	sn->info = (struct store_snapshot_info){s->m.applied, s->m.digest, s->m.counts};
	sn->meta = s->m;
	sn->past_digest = s->past.digest;
	sn->meta.installed = s->m.applied;
	add_mark(sn, &(struct mark){.kind = CHUNK_HEAD});
	s->snapshots++;
	*out = sn;
	return 0;
}

void store_snapshot_omit_past(struct store_snapshot *sn)
{
	sn->omits_past = true;
	sn->past_digest = 0;
}

/* Also empties `value`. */
static void add_bare_record(struct store_snapshot *sn, struct record_key key, struct buf *value)
{
	const struct engine_bytes bytes = {value->data, value->len};

	chunk_put_record(&sn->bare, record_key_bytes(&key), bytes);
	sn->info.digest += store_weight(record_key_bytes(&key), bytes);
	buf_clear(value);
}

void store_snapshot_make_bare(struct store_snapshot *sn, uint64_t epoch)
{
	const struct store *s = sn->s;
	const struct store_inode root = {.attr = {.ino = FS_ROOT_INO,
	                                          .mode = S_IFDIR | 0755,
	                                          .nlink = 2,
	                                          .size = 4096,
	                                          .blocks = 8},
	                                 .parent = FS_ROOT_INO,
	                                 .content = epoch != 0 ? epoch : FS_ROOT_INO};
	const struct record_membership members = {
	        s->membership.pos, {s->membership.conf.data, s->membership.conf.len}};
	SCOPED(buf_free) struct buf value = {0};

	sn->info = (struct store_snapshot_info){s->m.applied, .counts.inodes = 1};
	if (members.pos.index != 0) {
		record_put_membership(&value, &members);
		add_bare_record(sn, record_key(RECORD_MEMBERSHIP, 0, 0), &value);
	}
	record_put_inode(&value, &root);
	add_bare_record(sn, record_key(RECORD_INODE, FS_ROOT_INO, 0), &value);
	if (s->version > FS_VERSION_FIRST) {
		record_put_numbers(&value, &s->version, sizeof(s->version));
		add_bare_record(sn, record_key(RECORD_VERSION, 0, 0), &value);
	}
	sn->meta.digest = sn->info.digest;
	sn->meta.counts = sn->info.counts;
	sn->meta.next_ino = root.content + 1;
	sn->past_digest = 0;
}

void store_snapshot_add_events(struct store_snapshot *sn)
{
	sn->has_events = store_has(sn->s, FEATURE_SENT_EVENTS);
}

void store_snapshot_close(struct store_snapshot *sn)
{
	if (sn == NULL)
		return;
	rfs_check(sn->s->snapshots > 0);
	sn->s->snapshots--;
	engine_reader_close(sn->view);
	nameless_free(&sn->nameless);
	buf_free(&sn->bare);
	free(sn->marks);
	free(sn);
}

const struct store_snapshot_info *store_snapshot_info(const struct store_snapshot *sn)
{
	return &sn->info;
}

/* ---- chunks ---- */

static int damaged(const struct store_snapshot *sn, const char *what, struct rfs_err *err)
{
	return rfs_err_set(err, RFS_ECORRUPT, "cannot make a snapshot of damaged store %s: %s",
	                   sn->s->dir != NULL ? sn->s->dir : "in memory", what);
}

/* Whether a snapshot chunk has no room for another record of `n` bytes. The first record may exceed
 * the configured size of a chunk. */
static bool is_full(const struct store_snapshot *sn, const struct buf *out, size_t n, bool empty)
{
	size_t max = empty ? STORE_SNAPSHOT_RECORD_BYTES_MAX : sn->chunk_bytes;

	return out->len + n + CHUNK_FRAME_BYTES - CHUNK_HEAD_BYTES > max;
}

/* Add records to a snapshot chunk, from the key next->from on, until the chunk is full. Then set
 * `next` to the beginning of the next chunk. */
static int put_records(struct store_snapshot *sn, struct buf *out, struct mark *next,
                       struct rfs_err *err)
{
	struct engine_iter it;
	struct engine_bytes key, value;
	bool empty = true;
	int rc;

	next->kind = CHUNK_END;
	if (sn->bare.len > 0) {
		buf_put(out, sn->bare.data, sn->bare.len);
		next->digest = sn->info.digest;
		return 0;
	}
	engine_iter_open(sn->view, &it, (struct engine_bytes){0}, record_key_bytes(&next->from));
	while ((rc = engine_iter_next(&it, &key, &value, err)) > 0) {
		struct record_key_parts parts;
		const char *bad = record_key_parse(key, &parts);

		if (bad != NULL) {
			rc = damaged(sn, bad, err);
			break;
		}
		if (parts.kind == RECORD_HISTORY ? !sn->has_events
		                                 : !record_is_replicated(parts.kind))
			continue;
		if (record_is_past(parts.kind) && sn->omits_past) {
			rc = 0;
			break;
		}
		if (is_full(sn, out, chunk_record_bytes(key, value), empty)) {
			next->kind = CHUNK_RECORDS;
			next->from = (struct record_key){.len = (uint8_t)key.len};
			memcpy(next->from.p, key.p, key.len);
			rc = empty ? damaged(sn, "a record is too long", err) : 0;
			break;
		}
		if (parts.kind == RECORD_HISTORY)
			backlog_digest_add(&next->backlog, key, value);
		else if (parts.kind != RECORD_PAST)
			*(record_is_past(parts.kind) ? &next->past_digest : &next->digest) +=
			        store_weight(key, value);
		if (sn->omits_past)
			nameless_blank(&sn->nameless, &parts, &value);
		chunk_put_record(out, key, value);
		empty = false;
	}
	engine_iter_close(&it);
	return rc;
}

/* Write the body of the snapshot chunk that begins at `next`, and move `next` to its end. */
static int put_body(struct store_snapshot *sn, struct buf *out, struct mark *next,
                    struct rfs_err *err)
{
	const char *bad;

	switch (next->kind) {
	case CHUNK_HEAD:
		if (sn->omits_past && sn->nameless.view == NULL) {
			sn->nameless.view = sn->view;
			nameless_find(&sn->nameless);
			sn->meta.digest += sn->nameless.digest_change;
		}
		record_put_meta(out, &sn->meta);
		next->kind = CHUNK_RECORDS;
		return 0;
	case CHUNK_RECORDS: return put_records(sn, out, next, err);
	case CHUNK_END: next->kind = CHUNK_NONE; break;
	case CHUNK_NONE: break;
	}
	if (next->digest != sn->info.digest || next->past_digest != sn->past_digest)
		return damaged(sn, "the digest of the records is wrong", err);
	bad = backlog_digest_compare(&next->backlog);
	return bad == NULL ? 0 : damaged(sn, bad, err);
}

int store_snapshot_next(struct store_snapshot *sn, struct buf *out, struct rfs_err *err)
{
	struct mark next = sn->marks[sn->seq];
	int rc;

	if (next.kind == CHUNK_NONE)
		return 0;
	chunk_begin(out, next.kind, sn->seq, next.link);
	rc = put_body(sn, out, &next, err);
	if (sn->nameless.fail.code != 0)
		rc = rfs_err_set(err, sn->nameless.fail.code, "%s", sn->nameless.fail.msg);
	if (rc != 0)
		return rc;
	next.link = chunk_end(out);
	if (++sn->seq == sn->n_marks)
		add_mark(sn, &next);
	return 1;
}

int store_snapshot_seek(struct store_snapshot *sn, uint64_t seq)
{
	if (seq >= sn->n_marks)
		return -EINVAL;
	sn->seq = seq;
	return 0;
}
