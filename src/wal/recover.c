/* Reads the log when it is opened, perhaps after a power failure. The algorithm and its
 * proof are in docs/internals/wal-format.md, "Recovery". Step 5 there has the conditions (a) and (c). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "wal_priv.h"

#define INDEX_MAX (UINT64_MAX / 2) /* limit for log indexes, so that sums do not overflow */

struct replay {
	struct wal *w;
	struct wal_recovered *rec;
	struct rfs_err *err;
	struct segment *segment;
	char name[WAL_NAME_BYTES];
	uint8_t *data; /* content of the whole segment */
	size_t cap;
	uint64_t offset;   /* offset after the last valid record */
	uint64_t batch;    /* where the batch with the last valid record begins; 0: none */
	raft_index batch_index_min; /* the lowest log index in that batch */
	uint64_t dirt_end; /* offset after the last byte that is not 0; at least `offset` */
};

static int report_damage(struct replay *p, uint64_t offset, const char *what)
{
	return rfs_err_set(p->err, RFS_ECORRUPT, "%s/%s offset %llu: %s", p->w->dir, p->name,
	                   ull(offset), what);
}

/* ---- the segment as a whole ---- */

static int check_file_size(struct replay *p, uint64_t found, uint64_t want)
{
	return found == want ? 0
	                     : rfs_err_set(p->err, RFS_ECORRUPT,
	                                   "%s/%s: the file has %llu bytes instead of %llu",
	                                   p->w->dir, p->name, ull(found), ull(want));
}

static int check_segment_head(struct replay *p, const struct wal_segment_head *h, uint64_t seq)
{
	struct wal *w = p->w;

	if (h->incarnation != w->identity.incarnation)
		return report_damage(p, 0, "this segment belongs to another data directory");
	if (h->seq != seq)
		return report_damage(p, 0, "this segment was written under another file name");
	if (h->size < WAL_SEGMENT_BYTES_MIN || h->size > WAL_SEGMENT_BYTES_MAX ||
	    h->size % WAL_BLOCK_BYTES != 0)
		return report_damage(p, 0, "the segment's size is out of range");
	if (h->base.index > INDEX_MAX)
		return report_damage(p, 0,
		                     "the index before the segment's first entry is out of range");
	if (w->n_segments == 0) {
		w->base = w->last = h->base;
		w->link = h->link;
		return 0;
	}
	if (h->base.index != w->last.index || h->base.term != w->last.term || h->link != w->link)
		return report_damage(p, 0, "this segment does not continue the one before it");
	return 0;
}

static int load_segment(struct replay *p, uint64_t seq)
{
	struct wal *w = p->w;
	struct wal_segment_head h;
	uint8_t head[WAL_HEAD_BYTES];
	uint64_t size = 0;
	int fd, rc;

	wal_segment_name(seq, p->name);
	rc = io_open(w, p->name, false, &fd, p->err);
	if (rc != 0)
		return rc;
	p->segment = segment_new(seq, 0, (struct raft_pos){0});
	p->segment->fd = fd;
	rc = io_size(w, fd, p->name, &size, p->err);
	if (rc == 0 && size < WAL_HEAD_BYTES)
		rc = check_file_size(p, size, w->segment_bytes);
	if (rc == 0)
		rc = io_read(w, fd, p->name, head, sizeof(head), 0, p->err);
	if (rc != 0)
		return rc;
	rc = wal_segment_get(head, &h);
	if (rc == RFS_EVERSION)
		return rfs_err_set(p->err, rc,
		                   "%s/%s: the file has a newer or unknown format; this program "
		                   "reads format %u",
		                   w->dir, p->name, WAL_FORMAT_VERSION);
	if (rc != 0)
		return report_damage(p, 0, "the checksum of the segment's head does not match");
	rc = check_segment_head(p, &h, seq);
	if (rc == 0)
		rc = check_file_size(p, size, h.size);
	if (rc != 0)
		return rc;
	p->segment->size = h.size;
	p->segment->base = h.base;
	p->data = mem_grow(p->data, &p->cap, h.size, 1);
	return io_read(w, fd, p->name, p->data, h.size, 0, p->err);
}

/* ---- records ---- */

static bool get_record_head(const struct replay *p, uint64_t offset, struct wal_record *r)
{
	struct wal_place at = {p->w->identity.incarnation, p->segment->seq, offset};

	return wal_record_head_get(p->data + offset, p->segment->size - offset, &at, r);
}

static raft_term entry_term(const struct wal *w, raft_index index)
{
	return index == w->base.index ? w->base.term : w->slots[index - w->base.index - 1].term;
}

/* Check the fields of a record whose header checksum is right. Returns NULL, or what is wrong. */
static const char *find_record_fault(const struct replay *p, uint64_t offset,
                                     const struct wal_record *r)
{
	const struct wal *w = p->w;

	if (r->len > RAFT_ENTRY_BYTES_MAX || offset + wal_record_bytes(r->len) > p->segment->size)
		return "a record's length is out of range";
	if (r->link != w->link)
		return "a record does not continue the one before it";
	if (r->batch != offset && (r->batch == 0 || r->batch != p->batch))
		return "a record's field `batch` is not valid";
	if (r->pos.index <= w->base.index || r->pos.index > w->last.index + 1)
		return "a record's index is out of range";
	if (r->pos.term < entry_term(w, r->pos.index - 1))
		return "a record's term is lower than that of the record before it";
	if (r->pos.term > w->state.term)
		return "a record's term is higher than the term in the hard state";
	return NULL;
}

static void add_record(struct replay *p, const struct wal_record *r)
{
	struct wal *w = p->w;
	const struct raft_entry e = {
	        .pos = r->pos, .kind = (enum raft_entry_kind)r->kind, .len = r->len};

	table_put(w, &e, p->offset, NULL);
	if (r->commit > p->rec->noted_commit)
		p->rec->noted_commit = r->commit;
	w->link = r->header_crc;
	if (r->batch != p->batch || r->pos.index < p->batch_index_min)
		p->batch_index_min = r->pos.index;
	p->batch = r->batch;
	p->offset += wal_record_bytes(r->len);
	p->rec->bytes += wal_record_bytes(r->len);
}

/* Add the segment's records to the table of log entries, up to the first invalid record. */
static int add_valid_records(struct replay *p)
{
	struct wal_record r;
	const char *wrong;

	while (p->offset < p->segment->size && get_record_head(p, p->offset, &r)) {
		wrong = find_record_fault(p, p->offset, &r);
		if (wrong != NULL)
			return report_damage(p, p->offset, wrong);
		if (r.kind > RAFT_ENTRY_KIND_MAX)
			return rfs_err_set(p->err, RFS_EVERSION,
			                   "%s/%s: log entry %llu has the unknown kind %u: a newer "
			                   "release of raftfs wrote it",
			                   p->w->dir, p->name, ull(r.pos.index), r.kind);
		if (!wal_record_payload_ok(p->data + p->offset, &r))
			break;
		add_record(p, &r);
	}
	return 0;
}

/* ---- the tail ---- */

static uint64_t find_dirt_end(const struct replay *p)
{
	uint64_t end = p->segment->size;

	/* Skip whole blocks of zeros first: most of the segment's unused end is zero. */
	while (end - p->offset >= WAL_BLOCK_BYTES &&
	       wal_is_all_zero(p->data + end - WAL_BLOCK_BYTES, WAL_BLOCK_BYTES))
		end -= WAL_BLOCK_BYTES;
	while (end > p->offset && p->data[end - 1] == 0)
		end--;
	return end;
}

/* Condition (a) of docs/internals/wal-format.md: whether a valid record of a later batch follows. */
static bool later_batch_follows(const struct replay *p)
{
	struct wal_record r;

	for (uint64_t at = p->offset + 8; at + WAL_RECORD_HEAD_BYTES <= p->segment->size; at += 8) {
		if (at >= p->dirt_end)
			break;
		if (get_record_head(p, at, &r) && r.batch > p->offset)
			return true;
	}
	return false;
}

/* Condition (c) of docs/internals/wal-format.md: whether a sector in [from, to) contains only zeros, and
 * so was never written. Bytes before `from` do not count. */
static bool has_unwritten_sector(const struct replay *p, uint64_t from, uint64_t to)
{
	for (uint64_t at = from; at < to && at < p->segment->size;) {
		uint64_t end = (at / WAL_SECTOR_BYTES + 1) * WAL_SECTOR_BYTES;

		if (wal_is_all_zero(p->data + at, end - at))
			return true;
		at = end;
	}
	return false;
}

static bool is_incomplete_write(const struct replay *p)
{
	uint64_t x = p->offset, head_end = x + WAL_RECORD_HEAD_BYTES, end;
	struct wal_record r;

	if (!get_record_head(p, x, &r))
		return p->dirt_end < head_end || has_unwritten_sector(p, x, head_end);
	end = x + wal_record_bytes(r.len);
	if (p->dirt_end < end)
		return true;
	return has_unwritten_sector(p, (end - 1) / WAL_SECTOR_BYTES * WAL_SECTOR_BYTES, end) ||
	       wal_record_lacks_sectors(p->data + x, x, &r);
}

static int check_segment_tail(struct replay *p, bool newest)
{
	const struct wal_state_head *st = &p->w->state;

	p->dirt_end = find_dirt_end(p);
	if (newest && st->end_segment == p->segment->seq && p->offset < st->end_offset)
		return report_damage(p, p->offset,
		                     "there was a valid record here, but now there is none");
	if (p->dirt_end == p->offset)
		return 0;
	if (!newest || later_batch_follows(p) || !is_incomplete_write(p))
		return report_damage(p, p->offset, "there is no valid record here");
	p->rec->torn = true;
	(void)snprintf(p->rec->torn_text, sizeof(p->rec->torn_text), "%s offset %llu", p->name,
	               ull(p->offset));
	return 0;
}

static int replay_segment(struct replay *p, uint64_t seq, bool newest)
{
	struct wal *w = p->w;
	int rc;

	if (p->segment != NULL)
		io_close(w, &p->segment->fd);
	p->segment = NULL;
	p->offset = WAL_BLOCK_BYTES;
	p->batch = 0;
	rc = load_segment(p, seq);
	if (rc != 0) {
		segment_free(w, p->segment);
		p->segment = NULL;
		return rc;
	}
	p->segment->made = true;
	w->segments = mem_grow(w->segments, &w->segments_cap, w->n_segments + 1,
	                       sizeof(struct segment *));
	w->segments[w->n_segments++] = p->segment;
	rc = add_valid_records(p);
	return rc == 0 ? check_segment_tail(p, newest) : rc;
}

/* ---- the whole log ---- */

/* Check that all segments from the oldest to the newest one named in the hard state exist. Older
 * ones may exist, because a compaction has not unlinked them yet. A newer one may exist, because it
 * was created just before a crash. */
static int check_sequence(struct wal *w, const struct wal_listing *l, struct rfs_err *err)
{
	uint64_t want = w->state.first;
	char name[WAL_NAME_BYTES];
	bool gap = false;

	for (size_t i = 0; i < l->n_seqs && !gap; i++) {
		gap = l->seqs[i] > want;
		want += l->seqs[i] == want;
	}
	if (!gap && want > w->state.segment && want > w->state.first)
		return 0;
	wal_segment_name(want, name);
	return rfs_err_set(err, RFS_ECORRUPT, "%s/%s: this segment of the log is missing", w->dir,
	                   name);
}

/* The number of listed segments without those of a reset that did not complete. Their sequence
 * numbers come after a gap. */
static size_t count_known(const struct wal *w, const struct wal_listing *l)
{
	size_t n = l->n_seqs;

	while (n > 0 && l->seqs[n - 1] > w->state.segment + 1)
		n--;
	return n;
}

/* The segments of an incomplete reset are listed after the first `known` ones. */
static struct wal_repair *plan_repair(struct replay *p, const struct wal_listing *l, size_t known)
{
	struct wal_repair *r = mem_zalloc(sizeof(*r));

	rfs_check(p->segment != NULL);
	r->segment = p->segment;
	r->last = p->w->last;
	memset(p->data + p->offset, 0, p->dirt_end - p->offset);
	r->tail_offset = p->batch != 0 ? p->batch : p->offset;
	r->tail_bytes = p->dirt_end - r->tail_offset;
	r->tail = mem_dup(p->data + r->tail_offset, r->tail_bytes);
	r->unneeded = mem_calloc(l->n_seqs, sizeof(*r->unneeded));
	for (size_t i = 0; i < l->n_seqs; i++)
		if (i >= known || l->seqs[i] < p->w->state.first)
			r->unneeded[r->n_unneeded++] = l->seqs[i];
	return r;
}

/* Only the last batch can lack its sync, and only if it is beyond the known end. */
static uint64_t count_unsynced(const struct replay *p)
{
	const struct wal_state_head *st = &p->w->state;

	if (p->batch == 0 || (st->end_segment == p->segment->seq && st->end_offset == p->offset))
		return 0;
	return p->w->last.index - p->batch_index_min + 1;
}

static void report_recovered(struct wal *w, const struct replay *p, struct wal_recovered *rec)
{
	w->current = p->segment;
	w->write_offset = w->place_offset = p->offset;
	w->term = w->state.term;
	w->disk_bytes = WAL_STATE_BYTES + WAL_HEAD_BYTES;
	for (size_t i = 0; i < w->n_segments; i++)
		w->disk_bytes += w->segments[i]->size;
	rec->identity = w->identity;
	rec->term = w->state.term;
	rec->vote = w->state.vote;
	rec->commit = w->state.commit < w->last.index ? w->state.commit : w->last.index;
	rec->base = w->base;
	rec->last = w->last;
	rec->segments = w->n_segments;
	rec->n_unsynced = count_unsynced(p);
}

int wal_recover(struct wal *w, const struct wal_listing *l, struct wal_recovered *rec,
                struct rfs_err *err)
{
	struct replay p = {.w = w, .rec = rec, .err = err};
	struct wal_listing known = *l;
	int rc;

	known.n_seqs = count_known(w, l);
	rc = check_sequence(w, &known, err);
	for (size_t i = 0; rc == 0 && i < known.n_seqs; i++)
		if (known.seqs[i] >= w->state.first)
			rc = replay_segment(&p, known.seqs[i], i + 1 == known.n_seqs);
	if (rc == 0) {
		w->repair = plan_repair(&p, l, known.n_seqs);
		w->has_unsynced_removals = true; /* those of the last process, or of the repair */
		report_recovered(w, &p, rec);
	}
	free(p.data);
	return rc;
}
