/* The writer of the log: takes everything that is queued, writes it, syncs once, and reports it as
 * durable. It also creates and unlinks segments. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "../base/buf.h"
#include "../base/check.h"
#include "../base/clock.h"
#include "cpu_wait.h"
#include "wal_priv.h"

/* What the writer thread has taken from the queue, to write it in one round. */
struct taken {
	struct chunk *first, *last;
	struct segment *split;
	enum wal_probe probe;
	bool failed; /* an earlier write failed, so the writer writes nothing more */
	bool waited; /* the last round lacked disk space */
	bool stop;
};

static void notify_owner(struct wal *w)
{
	if (w->notify != NULL)
		w->notify(w->notify_ctx);
}

static void lock(struct wal *w)
{
	(void)pthread_mutex_lock(&w->mu);
}

static void unlock(struct wal *w)
{
	(void)pthread_mutex_unlock(&w->mu);
}

static void report_failure(struct wal *w, const struct rfs_err *err)
{
	lock(w);
	w->done.error = err->code;
	w->err = *err;
	unlock(w);
	notify_owner(w);
}

static void report_space(struct wal *w, int code)
{
	lock(w);
	w->done.space = code;
	unlock(w);
	notify_owner(w);
}

/* ---- taking and reporting ---- */

static struct taken take_queue(struct wal *w)
{
	struct taken t = {0};

	lock(w);
	t.failed = w->done.error != 0;
	t.stop = w->stop;
	t.waited = w->done.space != 0;
	if (!t.failed) {
		if (w->want.changed)
			w->taken_state = w->want;
		w->want.changed = false;
		t.probe = w->wanted_probe;
		w->wanted_probe = WAL_PROBE_NONE;
		t.first = w->unwritten;
		t.split = w->split;
		t.last = w->unwritten != NULL ? w->tail : NULL;
		for (struct chunk *c = t.first; c != NULL; c = c->next)
			c->state = CHUNK_TAKEN;
	}
	unlock(w);
	return t;
}

static void report_log(struct wal *w, struct chunk *last)
{
	struct chunk *c;

	lock(w);
	do {
		c = w->unwritten;
		c->state = CHUNK_DURABLE;
		w->unwritten = c->next;
	} while (c != last);
	w->done.log = true;
	w->done.log_epoch = last->epoch;
	w->done.log_pos = last->last;
	w->done.space = 0;
	unlock(w);
	notify_owner(w);
}

static int finish_repair(struct wal *w, struct rfs_err *err)
{
	const struct raft_pos last = w->repair->last;
	const int rc = wal_repair_run(w, err);

	if (rc != 0)
		return rc;
	lock(w);
	w->done.log = true;
	w->done.log_epoch = 1;
	w->done.log_pos = last;
	unlock(w);
	notify_owner(w);
	return 0;
}

static int write_state(struct wal *w, bool *did, struct rfs_err *err)
{
	struct wanted_state *want = &w->taken_state;
	int rc;

	w->state.term = want->term;
	w->state.vote = want->vote;
	w->state.commit = want->commit;
	rc = state_write(w, err);
	if (rc != 0)
		return rc;
	*did = true;
	want->changed = false;
	lock(w);
	w->done.state = true;
	w->done.state_epoch = want->epoch;
	unlock(w);
	notify_owner(w);
	return 0;
}

/* ---- records ---- */

static void seal_records(struct wal *w, struct chunk *c)
{
	struct wal_place at = {w->identity.incarnation, c->segment->seq, c->offset};
	size_t n;

	for (size_t i = 0; i < c->len; i += n) {
		at.offset = c->offset + i;
		n = wal_record_bytes(get_le32(c->data + i + 4));
		w->link = wal_record_seal(c->data + i, &at, w->batch, w->link);
	}
}

static int write_chunk(struct wal *w, struct chunk *c, struct rfs_err *err)
{
	int rc;

	rfs_check(c->segment == w->current && c->offset == w->write_offset);
	rfs_check(c->offset + c->len <= c->segment->size);
	if (w->batch == 0) {
		w->batch = c->offset;
		w->batch_link = w->link;
	}
	seal_records(w, c);
	rc = io_write(w, c->segment->fd, c->segment->name, c->data, c->len, c->offset, err);
	w->write_offset += c->len;
	return rc;
}

/* The first write to a reserved block changes the file's metadata, and its sync takes about twice as
 * long. So when the next small batches are about to reach such blocks, write zeros to these blocks.
 * Large batches get no zeros: each of them reaches new blocks, and zeros would double the written
 * bytes. Call this between two batches, so that the disk works while no record waits for it. */
static int write_zeros_ahead(struct wal *w, struct rfs_err *err)
{
	struct segment *s = w->current;
	uint64_t from = wal_whole_blocks(w->write_offset), n;
	int rc;

	if (w->batch_bytes >= WAL_LARGE_BATCH_BYTES ||
	    w->zeros_end >= from + wal_whole_blocks(2 * w->batch_bytes))
		return 0;
	if (from < w->zeros_end)
		from = w->zeros_end;
	n = s->size - from < WAL_AHEAD_BYTES ? s->size - from : WAL_AHEAD_BYTES;
	w->zeros_end = from + n;
	rc = io_write(w, s->fd, s->name, w->zeros, n, from, err);
	if (rc == 0 && n > 0)
		io_start_writeback(w, s->fd, from, n);
	return is_no_room(rc) ? 0 : rc;
}

/* Sync the written records and report them as durable. `last` is the chunk with the newest one. */
static int sync_written(struct wal *w, struct chunk *last, bool *did, struct rfs_err *err)
{
	int rc;

	if (w->batch == 0)
		return 0;
	rc = io_sync(w, w->current->fd, w->current->name, err);
	if (rc != 0)
		return rc;
	w->batch_bytes = (7 * w->batch_bytes + w->write_offset - w->batch) / 8;
	w->batch = 0;
	*did = true;
	report_log(w, last);
	return write_zeros_ahead(w, err);
}

/* After a failed write or sync, the kernel may have dropped any part of the batch. So the next round
 * writes the whole batch again, with the same bytes. */
static void rewind_batch(struct wal *w)
{
	if (w->batch == 0)
		return;
	w->write_offset = w->batch;
	w->link = w->batch_link;
	w->batch = 0;
}

/* Create the file of `s`, and name it in the hard state. After a reset, `s` is the current one already. */
static int switch_segment(struct wal *w, struct segment *s, bool *did, struct rfs_err *err)
{
	const int rc = segment_make(w, s, w->link, err);

	w->spare_refused = is_no_room(rc);
	if (rc != 0)
		return rc;
	*did = true;
	if (s->begins_log)
		w->state.first = s->seq;
	else
		io_close(w, &w->current->fd); /* all its records are synced */
	w->current = s;
	lock(w);
	if (w->split == s)
		w->split = NULL;
	unlock(w);
	w->write_offset = WAL_BLOCK_BYTES;
	w->state.segment = s->seq;
	return state_write(w, err);
}

static int write_records(struct wal *w, const struct taken *t, bool *did, struct rfs_err *err)
{
	struct chunk *written = NULL, *c = t->first;
	int rc = 0;

	for (;; c = c->next) {
		if (c->segment != w->current) {
			rc = sync_written(w, written, did, err);
			/* A large record may have left the segment of a split empty. */
			if (rc == 0 && c->segment->seq > w->current->seq + 1)
				rc = switch_segment(w, t->split, did, err);
			if (rc == 0)
				rc = switch_segment(w, c->segment, did, err);
		}
		if (rc == 0)
			rc = write_chunk(w, c, err);
		if (rc != 0)
			return rc;
		written = c;
		if (c == t->last)
			return sync_written(w, written, did, err);
	}
}

/* ---- between rounds ---- */

static int unlink_removed_segment(struct wal *w, bool *did, struct rfs_err *err)
{
	struct segment *s;
	uint64_t first;
	int rc = 0;

	lock(w);
	s = w->dead;
	first = w->first_live;
	unlock(w);
	if (s == NULL || w->repair != NULL || !w->current->made)
		return 0;
	/* First write to the hard state which segment is now the oldest. Then the files of older
	 * segments may be deleted in any order. */
	if (w->state.first < first || w->is_state_unsynced) {
		w->state.first = first;
		rc = state_write(w, err);
	}
	if (rc != 0)
		return rc;
	io_close(w, &s->fd);
	rc = io_unlink(w, s->name, err);
	if (rc != 0)
		return rc;
	*did = true;
	lock(w);
	w->dead = s->next_dead;
	w->has_unsynced_removals = true;
	w->disk_bytes -= s->size;
	unlock(w);
	segment_free(w, s);
	return 0;
}

static int sync_removals(struct wal *w, bool *did, struct rfs_err *err)
{
	bool is_due;
	int rc;

	lock(w);
	is_due = w->wants_removals_synced && w->dead == NULL;
	unlock(w);
	if (!is_due || w->repair != NULL)
		return 0;
	rc = io_sync_dir(w, err);
	if (rc != 0)
		return rc;
	*did = true;
	lock(w);
	w->has_unsynced_removals = w->wants_removals_synced = false;
	unlock(w);
	return 0;
}

/* How much of the next segment should be filled with zeros by now. Filling begins when the current
 * segment is half full, and is twice as fast as its growth, so that both end together. */
static uint64_t spare_due(const struct wal *w)
{
	uint64_t half = w->current->size / 2;
	uint64_t due;

	if (w->spare_refused || w->write_offset <= half)
		return 0;
	due = (w->write_offset - half) * (w->segment_bytes / WAL_BLOCK_BYTES) / half *
	      WAL_BLOCK_BYTES;
	return due < w->segment_bytes ? due : w->segment_bytes;
}

static bool spare_wanted(const struct wal *w)
{
	return spare_due(w) > 0 && w->spare_filled < w->segment_bytes;
}

static int fill_spare(struct wal *w, bool busy, bool *did, struct rfs_err *err)
{
	uint64_t upto = w->spare_filled + WAL_FILL_BYTES, due = spare_due(w);
	int rc;

	if (!spare_wanted(w) || (busy && due <= w->spare_filled))
		return 0;
	if (upto < due)
		upto = due;
	if (upto > w->segment_bytes || w->can_allocate)
		upto = w->segment_bytes;
	*did = true;
	rc = spare_fill(w, upto, err);
	if (!is_no_room(rc))
		return rc;
	w->spare_refused = true;
	return 0;
}

/* ---- rounds ---- */

/* Each step needs those before it to be durable. A step that lacks disk space remains for the next round. */
static int write_in_order(struct wal *w, const struct taken *t, bool *did, struct rfs_err *err)
{
	int rc = w->repair != NULL ? finish_repair(w, err) : 0;

	if (rc == 0 && w->taken_state.changed)
		rc = write_state(w, did, err);
	if (rc == 0 && w->is_state_unsynced)
		rc = state_write(w, err);
	if (rc == 0 && !w->current->made)
		rc = switch_segment(w, w->current, did, err);
	if (rc == 0 && t->first != NULL)
		rc = write_records(w, t, did, err);
	/* Records may have reached the segment of the split first. */
	if (rc == 0 && t->split != NULL && t->split->seq == w->current->seq + 1)
		rc = switch_segment(w, t->split, did, err);
	rewind_batch(w);
	return rc;
}

/* Returns 0 instead of the error of a full disk, and then sets *waits. */
static int tolerate_no_room(int rc, bool *waits)
{
	*waits |= is_no_room(rc);
	return is_no_room(rc) ? 0 : rc;
}

bool writer_do_round(struct wal *w)
{
	struct taken t = take_queue(w);
	struct rfs_err err = {0};
	bool did = false, waits = false, busy;
	int rc;

	if (t.failed)
		return false;
	rc = tolerate_no_room(write_in_order(w, &t, &did, &err), &waits);
	if (rc == 0 && t.probe != WAL_PROBE_NONE && !t.stop) {
		did = true;
		probe_disk(w, t.probe);
	}
	busy = did;
	if (rc == 0)
		rc = tolerate_no_room(unlink_removed_segment(w, &did, &err), &waits);
	if (rc == 0)
		rc = tolerate_no_room(sync_removals(w, &did, &err), &waits);
	if (rc == 0 && !waits && !t.stop && (busy || !did))
		rc = fill_spare(w, busy, &did, &err);
	if (waits)
		w->retry_at_ms = w->threaded && !did ? clock_mono_ms() + WAL_SPACE_RETRY_MS : 0;
	if (waits || t.waited)
		report_space(w, waits && rc == 0 ? -ENOSPC : 0);
	if (rc != 0)
		report_failure(w, &err);
	return did || rc != 0 || (t.waited && !waits);
}

bool wal_work(struct wal *w)
{
	rfs_check(!w->threaded);
	return writer_do_round(w);
}

/* Whether the writer has work. Writes that wait for disk space count only if `try_again`. Call
 * with mu locked. */
static bool has_work(const struct wal *w, bool try_again)
{
	if (w->done.error != 0)
		return false;
	return w->want.changed || w->wanted_probe != WAL_PROBE_NONE ||
	       ((w->unwritten != NULL || w->split != NULL || w->dead != NULL ||
	         w->wants_removals_synced) &&
	        (w->done.space == 0 || try_again));
}

static void deadline_after(struct timespec *at, uint64_t ms)
{
	(void)clock_gettime(CLOCK_MONOTONIC, at);
	at->tv_nsec += (long)(ms % 1000) * 1000000;
	at->tv_sec += (time_t)(ms / 1000) + at->tv_nsec / 1000000000;
	at->tv_nsec %= 1000000000;
}

/* Wait until the writer thread has work. Returns false when the thread must end. */
static bool wait_for_work(struct wal *w)
{
	bool time_out = false, go;
	struct timespec until;

	lock(w);
	while (!w->stop && !has_work(w, time_out)) {
		uint64_t now = clock_mono_ms();
		bool space = w->done.space != 0, fill = w->done.error == 0 && spare_wanted(w);

		if (time_out)
			break;
		if (!space && !fill) {
			(void)pthread_cond_wait(&w->work, &w->mu);
			continue;
		}
		if (space)
			deadline_after(&until, w->retry_at_ms > now ? w->retry_at_ms - now : 0);
		else
			deadline_after(&until, WAL_IDLE_FILL_MS);
		time_out = pthread_cond_timedwait(&w->work, &w->mu, &until) == ETIMEDOUT;
	}
	go = !w->stop;
	unlock(w);
	return go;
}

static void write_queued(struct wal *w)
{
	bool more;

	do {
		(void)writer_do_round(w);
		lock(w);
		more = has_work(w, false);
		unlock(w);
	} while (more);
}

static void *writer_thread(void *arg)
{
	struct wal *w = arg;

	w->cpu_wait_fd = cpu_wait_open();
	while (wait_for_work(w))
		(void)writer_do_round(w);
	write_queued(w);
	if (w->cpu_wait_fd >= 0)
		(void)close(w->cpu_wait_fd);
	w->cpu_wait_fd = -1;
	return NULL;
}

void writer_start(struct wal *w)
{
	sigset_t all, old;

	if (!w->threaded)
		return;
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &old);
	if (pthread_create(&w->thread, NULL, writer_thread, w) != 0)
		rfs_die("%s: cannot start the writer thread of the log", w->dir);
	(void)pthread_sigmask(SIG_SETMASK, &old, NULL);
}

void writer_stop(struct wal *w)
{
	lock(w);
	w->stop = true;
	(void)pthread_cond_signal(&w->work);
	unlock(w);
	if (w->threaded)
		(void)pthread_join(w->thread, NULL);
	else
		write_queued(w);
}
