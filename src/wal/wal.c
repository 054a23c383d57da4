/* Opens, extends, reads and compacts the log, with a table of its entries and a cache in memory. */
#include "wal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <utlist.h>
#include "../base/buf.h"
#include "../base/check.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "wal_priv.h"

/* ---- opening and closing ---- */

static int check_opts(const char *dir, const struct wal_opts *o, struct rfs_err *err)
{
	if (strlen(dir) > WAL_DIR_BYTES_MAX || dir[0] == '\0')
		return rfs_err_set(err, -ENAMETOOLONG,
		                   "log directory: its path must have 1 to %u bytes, not %zu",
		                   WAL_DIR_BYTES_MAX, strlen(dir));
	if (o->segment_bytes < WAL_SEGMENT_BYTES_MIN || o->segment_bytes > WAL_SEGMENT_BYTES_MAX)
		return rfs_err_set(
		        err, -EINVAL, "%s: the segment size must be %u to %u bytes, not %llu", dir,
		        WAL_SEGMENT_BYTES_MIN, WAL_SEGMENT_BYTES_MAX, ull(o->segment_bytes));
	return 0;
}

static struct wal *wal_new(const char *dir, const struct wal_opts *o)
{
	struct wal *w = mem_zalloc(sizeof(*w));
	pthread_condattr_t attr;

	w->ops = o->ops != NULL ? o->ops : &file_ops_posix;
	memcpy(w->dir, dir, strlen(dir));
	w->identity = o->identity;
	w->segment_bytes = wal_whole_blocks(o->segment_bytes);
	w->cache_bytes = o->cache_bytes;
	w->threaded = o->threaded;
	w->notify = o->notify;
	w->notify_ctx = o->notify_ctx;
	w->state_fd = w->spare_fd = w->read_fd = w->probe_fd = w->cpu_wait_fd = -1;
	w->zeros = mem_zalloc(WAL_FILL_BYTES);
	(void)pthread_mutex_init(&w->mu, NULL);
	(void)pthread_condattr_init(&attr);
	(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&w->work, &attr);
	(void)pthread_condattr_destroy(&attr);
	return w;
}

void drop_chunks(struct wal *w)
{
	struct chunk *c, *next;

	LL_FOREACH_SAFE(w->head, c, next)
	{
		free(c->data);
		free(c);
	}
	w->head = w->tail = w->unwritten = NULL;
	w->cached_bytes = 0;
}

static void wal_free(struct wal *w)
{
	struct segment *s, *next;

	wal_repair_free(w);
	drop_chunks(w);
	LL_FOREACH_SAFE2(w->dead, s, next, next_dead)
	segment_free(w, s);
	for (size_t i = 0; i < w->n_segments; i++)
		segment_free(w, w->segments[i]);
	io_close(w, &w->state_fd);
	io_close(w, &w->spare_fd);
	io_close(w, &w->probe_fd);
	io_close(w, &w->read_fd);
	(void)pthread_mutex_destroy(&w->mu);
	(void)pthread_cond_destroy(&w->work);
	free(w->segments);
	free(w->slots);
	free(w->read_buf);
	free(w->zeros);
	free(w);
}

static int open_dir(struct wal *w, const struct wal_identity *want, struct wal_recovered *rec,
                    struct rfs_err *err)
{
	struct wal_listing l;
	int rc;

	rc = dir_list(w, &l, err);
	if (rc == 0 && !l.identity) {
		rc = dir_make(w, &l, err);
		rec->created = rc == 0;
	}
	if (rec->created) {
		free(l.seqs);
		rc = dir_list(w, &l, err);
	}
	if (rc == 0)
		rc = identity_read(w, want, err);
	if (rc == 0)
		rc = state_read(w, rec, err);
	if (rc == 0)
		rc = wal_recover(w, &l, rec, err);
	free(l.seqs);
	return rc;
}

static int repair_or_postpone(struct wal *w, bool may_postpone, struct wal_recovered *rec,
                              struct rfs_err *err)
{
	struct rfs_err failure = {0};
	const int rc = wal_repair_run(w, &failure);

	if (rc == 0) {
		rec->n_unsynced = 0;
		rec->is_state_unsynced = false;
	} else if (may_postpone && is_no_room(rc)) {
		w->done.space = -ENOSPC;
	} else {
		return rfs_err_set(err, rc, "%s", failure.msg);
	}
	return 0;
}

int wal_open(struct wal **out, const char *dir, const struct wal_opts *opts,
             struct wal_recovered *rec, struct rfs_err *err)
{
	struct wal *w;
	int rc;

	*out = NULL;
	*rec = (struct wal_recovered){0};
	rc = check_opts(dir, opts, err);
	if (rc != 0)
		return rc;
	w = wal_new(dir, opts);
	rc = open_dir(w, &opts->identity, rec, err);
	if (rc == 0)
		rc = repair_or_postpone(w, opts->opens_without_room, rec, err);
	if (rc != 0) {
		wal_free(w);
		return rc;
	}
	w->want = (struct wanted_state){
	        .term = w->state.term, .vote = w->state.vote, .commit = w->state.commit};
	writer_start(w);
	*out = w;
	return 0;
}

/* Write to the hard state where the log ends. Then the next start can distinguish damage from an
 * incomplete write. An error is ignored: the log is then in the same state as after a crash. */
static void write_known_end(struct wal *w)
{
	struct rfs_err err = {0};

	if (w->done.error == 0 && w->batch == 0 &&
	    (w->state.end_segment != w->current->seq || w->state.end_offset != w->write_offset))
		(void)state_write(w, &err);
}

void wal_close(struct wal *w)
{
	if (w == NULL)
		return;
	writer_stop(w);
	write_known_end(w);
	wal_free(w);
}

/* ---- the table ---- */

static struct slot *slot_at(const struct wal *w, raft_index index)
{
	if (index <= w->base.index || index > w->last.index)
		return NULL;
	return &w->slots[index - w->base.index - 1];
}

/* The segment with entry `index`. A record replaces all entries from its index on, so this is the
 * newest segment with a record of at most this index. *end: the first entry in a later segment. */
static const struct segment *find_segment(const struct wal *w, raft_index index, raft_index *end)
{
	size_t i = w->n_segments - 1;

	for (*end = UINT64_MAX; i > 0 && w->segments[i]->index_min > index; i--)
		if (w->segments[i]->index_min < *end)
			*end = w->segments[i]->index_min;
	return w->segments[i];
}

static raft_term term_before(const struct wal *w, raft_index index)
{
	const struct slot *s = slot_at(w, index - 1);

	return s != NULL ? s->term : w->base.term;
}

/* ---- cache ---- */

/* Record that the log entries in chunk `c` are no longer in memory. */
static void uncache_entries(struct wal *w, const struct chunk *c)
{
	size_t n;

	for (size_t i = 0; i < c->len; i += n) {
		struct slot *s = slot_at(w, get_le64(c->data + i + 8));

		n = wal_record_bytes(get_le32(c->data + i + 4));
		if (s != NULL && s->chunk == c)
			s->chunk = NULL;
	}
}

/* Remove the oldest chunk from the cache and return it. Returns NULL if the cache is small enough,
 * or if the oldest chunk is not on disk yet. Call with mu locked. */
static struct chunk *take_evictable_chunk(struct wal *w)
{
	struct chunk *c = w->head;

	if (c == NULL || c->state != CHUNK_DURABLE || w->cached_bytes <= w->cache_bytes)
		return NULL;
	w->head = c->next;
	if (w->head == NULL)
		w->tail = NULL;
	w->cached_bytes -= c->cap;
	return c;
}

static void evict_chunks(struct wal *w)
{
	struct chunk *c;

	for (;;) {
		(void)pthread_mutex_lock(&w->mu);
		c = take_evictable_chunk(w);
		(void)pthread_mutex_unlock(&w->mu);
		if (c == NULL)
			return;
		uncache_entries(w, c);
		free(c->data);
		free(c);
	}
}

/* ---- appending ---- */

/* The size of a new segment for a record of `n` bytes, which may need more than segment_bytes. */
static uint64_t segment_bytes_for(const struct wal *w, uint64_t n)
{
	uint64_t need = wal_whole_blocks(WAL_BLOCK_BYTES + n);

	return need > w->segment_bytes ? need : w->segment_bytes;
}

static struct segment *add_segment(struct wal *w, uint64_t bytes)
{
	struct segment *s = segment_new(newest_segment(w)->seq + 1, bytes, w->last);

	w->segments = mem_grow(w->segments, &w->segments_cap, w->n_segments + 1,
	                       sizeof(struct segment *));
	w->segments[w->n_segments++] = s;
	w->place_offset = WAL_BLOCK_BYTES;
	return s;
}

/* The segment for the next record, of `n` bytes. Adds a segment if the newest one is full. */
static struct segment *segment_for_record(struct wal *w, uint64_t n)
{
	struct segment *s = newest_segment(w);

	return w->place_offset + n <= s->size ? s : add_segment(w, segment_bytes_for(w, n));
}

/* The chunk of memory for the next `n` bytes of segment `s`. Call with mu locked. */
static struct chunk *chunk_for(struct wal *w, struct segment *s, size_t n)
{
	struct chunk *c = w->tail;

	if (c != NULL && c->state == CHUNK_OPEN && c->segment == s &&
	    c->len + n <= WAL_CHUNK_BYTES_MAX)
		return c;
	c = mem_zalloc(sizeof(*c));
	c->segment = s;
	c->offset = w->place_offset;
	if (w->tail != NULL)
		w->tail->next = c;
	else
		w->head = c;
	w->tail = c;
	if (w->unwritten == NULL)
		w->unwritten = c;
	return c;
}

/* `rest`: the bytes of this record and of those that follow it in this call. */
static void append_entry(struct wal *w, const struct raft_entry *e, uint64_t rest, uint64_t epoch)
{
	size_t n = wal_record_bytes(e->len);
	struct segment *s = segment_for_record(w, n);
	struct chunk *c = chunk_for(w, s, n);

	w->cached_bytes -= c->cap;
	if (c->cap == 0) { /* growing would copy the records again and again */
		c->cap = max_u64(n, min_u64(rest, WAL_CHUNK_BYTES_MAX));
		c->data = mem_alloc(c->cap);
	}
	c->data = mem_grow(c->data, &c->cap, c->len + n, 1);
	w->cached_bytes += c->cap;
	wal_record_put(c->data + c->len, e);
	wal_record_put_commit(c->data + c->len, w->noted_commit);
	c->len += n;
	c->epoch = epoch;
	c->last = e->pos;
	table_put(w, e, w->place_offset, c);
	w->place_offset += n;
}

static void check_entries(const struct wal *w, const struct raft_entry *e, size_t n)
{
	raft_term term = term_before(w, e[0].pos.index);

	rfs_check(e[0].pos.index > w->base.index && e[0].pos.index <= w->last.index + 1);
	for (size_t i = 0; i < n; i++) {
		rfs_check(e[i].pos.index == e[0].pos.index + i);
		rfs_check(e[i].pos.term >= term && e[i].pos.term <= w->term);
		rfs_check(e[i].len <= RAFT_ENTRY_BYTES_MAX);
		rfs_check(e[i].kind <= RAFT_ENTRY_KIND_MAX);
		term = e[i].pos.term;
	}
}

void wal_append(struct wal *w, const struct raft_entry *entries, size_t n, uint64_t epoch)
{
	uint64_t rest = 0;

	if (n == 0)
		return;
	check_entries(w, entries, n);
	for (size_t i = 0; i < n; i++)
		rest += wal_record_bytes(entries[i].len);
	(void)pthread_mutex_lock(&w->mu);
	for (size_t i = 0; i < n; i++) {
		append_entry(w, &entries[i], rest, epoch);
		rest -= wal_record_bytes(entries[i].len);
	}
	(void)pthread_mutex_unlock(&w->mu);
	/* Signal after unlocking, so that the writer thread does not block on the mutex. */
	if (!w->delays_wake_up)
		(void)pthread_cond_signal(&w->work);
	w->is_wake_up_due = w->delays_wake_up;
	evict_chunks(w);
}

void wal_note_commit(struct wal *w, raft_index commit)
{
	w->noted_commit = commit;
}

void wal_delay_wake_up(struct wal *w, bool delays)
{
	if (w->is_wake_up_due)
		(void)pthread_cond_signal(&w->work);
	w->is_wake_up_due = false;
	w->delays_wake_up = delays;
}

void wal_set_state(struct wal *w, raft_term term, raft_id vote, uint64_t epoch)
{
	rfs_check(term >= w->term);
	w->term = term;
	(void)pthread_mutex_lock(&w->mu);
	w->want = (struct wanted_state){true, term, vote, epoch, w->want.commit};
	(void)pthread_cond_signal(&w->work);
	(void)pthread_mutex_unlock(&w->mu);
}

void wal_set_commit(struct wal *w, raft_index commit)
{
	rfs_check(commit <= w->last.index);
	(void)pthread_mutex_lock(&w->mu);
	w->want.changed = true;
	w->want.commit = commit;
	(void)pthread_cond_signal(&w->work);
	(void)pthread_mutex_unlock(&w->mu);
}

void wal_poll(struct wal *w, struct wal_done *done, struct rfs_err *err)
{
	(void)pthread_mutex_lock(&w->mu);
	*done = w->done;
	w->done.log = w->done.state = w->done.probe = false;
	w->done.sync_us_max = w->done.cpu_wait_us = 0;
	if (done->error != 0 && err != NULL)
		*err = w->err;
	(void)pthread_mutex_unlock(&w->mu);
	evict_chunks(w);
}

int wal_write_queue(struct wal *w, struct rfs_err *err)
{
	struct wal_done done = {0};

	while (wal_work(w))
		;
	wal_poll(w, &done, err);
	return done.space != 0 ? rfs_err_set(err, done.space, "no disk space left for the log")
	                       : done.error;
}

/* ---- reading ---- */

static const uint8_t *cached_record(const struct slot *s)
{
	return s->chunk->data + (s->offset - s->chunk->offset);
}

/* Check that the record at `p`, read from disk, matches the table of log entries in memory. */
static int check_record(const struct wal *w, const struct segment *segment, raft_index index,
                        const uint8_t *p, struct rfs_err *err)
{
	const struct slot *s = slot_at(w, index);
	struct wal_place at = {w->identity.incarnation, segment->seq, s->offset};
	uint64_t n = wal_record_bytes(s->len);
	struct wal_record r;

	if (wal_record_head_get(p, n, &at, &r) && r.len == s->len && r.pos.index == index &&
	    r.pos.term == s->term && r.kind == s->kind && wal_record_payload_ok(p, &r))
		return 0;
	return rfs_err_set(err, RFS_ECORRUPT,
	                   "%s/%s offset %u: the record has changed since it was written", w->dir,
	                   segment->name, s->offset);
}

/* Entries that can be read from disk together: they are not cached, and contiguous in one segment. */
struct disk_run {
	const struct segment *segment;
	raft_index first;
	size_t n;
	uint64_t bytes;
};

static struct disk_run find_disk_run(const struct wal *w, raft_index first, size_t most)
{
	const struct slot *s = slot_at(w, first);
	raft_index end;
	struct disk_run run = {.segment = find_segment(w, first, &end), .first = first};

	while (run.n < most && first + run.n < end && s[run.n].chunk == NULL &&
	       s[run.n].offset == s[0].offset + run.bytes)
		run.bytes += wal_record_bytes(s[run.n++].len);
	return run;
}

static int open_segment_to_read(struct wal *w, const struct segment *s, struct rfs_err *err)
{
	if (w->read_fd >= 0 && w->read_seq == s->seq)
		return 0;
	io_close(w, &w->read_fd);
	w->read_seq = s->seq;
	return io_open_untimed(w, s->name, false, &w->read_fd, err);
}

static int read_disk_run(struct wal *w, const struct disk_run *run, uint8_t *p,
                         struct raft_entry *out, struct rfs_err *err)
{
	int rc = open_segment_to_read(w, run->segment, err);

	if (rc == 0)
		rc = io_read(w, w->read_fd, run->segment->name, p, run->bytes,
		             slot_at(w, run->first)->offset, err);
	for (size_t i = 0; rc == 0 && i < run->n; i++) {
		rc = check_record(w, run->segment, run->first + i, p, err);
		out[i].data = p + WAL_RECORD_HEAD_BYTES;
		p += wal_record_bytes(out[i].len);
	}
	return rc;
}

static size_t choose_read_count(const struct wal *w, raft_index first, size_t max_n,
                                uint64_t max_bytes, uint64_t *disk_bytes)
{
	const struct slot *s = slot_at(w, first);
	uint64_t left = w->last.index - first + 1, sum = 0;
	size_t n = 0;

	*disk_bytes = 0;
	if (max_n > left)
		max_n = left;
	while (n < max_n && (n == 0 || s[n].len <= max_bytes - sum)) {
		sum = s[n].len < max_bytes - sum ? sum + s[n].len : max_bytes;
		if (s[n].chunk == NULL)
			*disk_bytes += wal_record_bytes(s[n].len);
		n++;
	}
	return n;
}

ssize_t wal_read(struct wal *w, raft_index first, size_t max_n, uint64_t max_bytes,
                 struct raft_entry *out, struct rfs_err *err)
{
	const struct slot *s = slot_at(w, first);
	uint64_t disk_bytes;
	uint8_t *p;
	size_t n;
	int rc;

	if (s == NULL || max_n == 0)
		return 0;
	n = choose_read_count(w, first, max_n, max_bytes, &disk_bytes);
	if (disk_bytes > 0)
		w->read_buf = mem_grow(w->read_buf, &w->read_cap, disk_bytes, 1);
	p = w->read_buf;
	for (size_t i = 0; i < n; i++)
		rfs_check(wal_entry_at(w, first + i, &out[i]));
	for (size_t i = 0; i < n;) {
		struct disk_run run;

		if (s[i].chunk != NULL) {
			out[i].data = cached_record(&s[i]) + WAL_RECORD_HEAD_BYTES;
			i++;
			continue;
		}
		run = find_disk_run(w, first + i, n - i);
		rc = read_disk_run(w, &run, p, &out[i], err);
		if (rc != 0)
			return rc;
		p += run.bytes;
		i += run.n;
	}
	return (ssize_t)n;
}

bool wal_entry_at(const struct wal *w, raft_index index, struct raft_entry *out)
{
	const struct slot *s = slot_at(w, index);

	if (s == NULL)
		return false;
	*out = (struct raft_entry){
	        .pos = {index, s->term}, .kind = (enum raft_entry_kind)s->kind, .len = s->len};
	return true;
}

struct raft_pos wal_base(const struct wal *w)
{
	return w->base;
}

/* ---- compaction ---- */

/* Returns how many of the oldest segments can be removed. The next segment must have a file, and
 * only entries up to `upto` may be removed. No remaining segment may contain a newer version of a
 * removed entry. */
static size_t count_removable(struct wal *w, raft_index upto)
{
	raft_index index_min = UINT64_MAX;

	for (size_t i = w->n_segments; i-- > 1;) {
		const struct segment *s = w->segments[i];

		if (s->index_min < index_min)
			index_min = s->index_min;
		if (s->made && s->base.index <= upto && index_min > s->base.index)
			return i;
	}
	return 0;
}

void wal_cut(struct wal *w, raft_index upto)
{
	size_t n, gone;

	(void)pthread_mutex_lock(&w->mu);
	n = count_removable(w, upto);
	for (size_t i = 0; i < n; i++)
		LL_APPEND2(w->dead, w->segments[i], next_dead);
	if (n > 0) {
		w->first_live = w->segments[n]->seq;
		(void)pthread_cond_signal(&w->work);
	}
	(void)pthread_mutex_unlock(&w->mu);
	if (n == 0)
		return;
	/* Close the segment that was read last: a deleted file keeps its space while it is open. */
	io_close(w, &w->read_fd);
	w->n_segments -= n;
	memmove(w->segments, w->segments + n, w->n_segments * sizeof(struct segment *));
	gone = w->segments[0]->base.index - w->base.index;
	rfs_check(gone <= w->n_slots);
	w->n_slots -= gone;
	if (w->n_slots > 0)
		memmove(w->slots, w->slots + gone, w->n_slots * sizeof(*w->slots));
	w->base = w->segments[0]->base;
}

raft_index wal_split_after(struct wal *w, raft_index index)
{
	raft_index index_min = UINT64_MAX, upto = UINT64_MAX;

	rfs_check(index > w->base.index && index <= w->last.index);
	for (size_t i = w->n_segments; i-- > 1;) {
		const struct segment *s = w->segments[i];

		if (s->index_min < index_min)
			index_min = s->index_min;
		if (s->base.index >= index && index_min > s->base.index)
			upto = s->base.index;
	}
	if (upto != UINT64_MAX)
		return upto;
	(void)pthread_mutex_lock(&w->mu);
	if (w->split == NULL) {
		w->split = add_segment(w, w->segment_bytes);
		upto = w->last.index;
	}
	(void)pthread_cond_signal(&w->work);
	(void)pthread_mutex_unlock(&w->mu);
	return upto;
}

bool wal_sync_removals(struct wal *w)
{
	bool is_synced;

	(void)pthread_mutex_lock(&w->mu);
	is_synced = w->dead == NULL && !w->has_unsynced_removals;
	if (!is_synced) {
		w->wants_removals_synced = true;
		(void)pthread_cond_signal(&w->work);
	}
	(void)pthread_mutex_unlock(&w->mu);
	return is_synced;
}

bool wal_has_removed_files(struct wal *w)
{
	bool has_some;

	(void)pthread_mutex_lock(&w->mu);
	has_some = w->dead != NULL || w->wants_removals_synced;
	(void)pthread_mutex_unlock(&w->mu);
	return has_some;
}

void wal_get_syncs(struct wal *w, struct histogram *out)
{
	(void)pthread_mutex_lock(&w->mu);
	*out = w->syncs;
	(void)pthread_mutex_unlock(&w->mu);
}

uint64_t wal_disk_bytes(const struct wal *w)
{
	return w->disk_bytes;
}
