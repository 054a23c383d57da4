/* Begins a new log after a snapshot. The new first segment gets a sequence number after a gap. So
 * it does not belong to the log until the hard state names it (docs/internals/wal-format.md, "Reset"). */
#include <utlist.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "wal_priv.h"

/* The program waits until the new log's first segment is written, so this segment is small. */
static uint64_t first_segment_bytes(const struct wal *w)
{
	return w->segment_bytes < WAL_FILL_BYTES ? w->segment_bytes : WAL_FILL_BYTES;
}

/* Before the repair, the hard state may not name the newest segment yet. */
static uint64_t newest_file(const struct wal *w)
{
	return w->repair != NULL ? w->repair->segment->seq : w->state.segment;
}

/* Remove all segments of the old log. The writer thread deletes their files. */
static void drop_segments(struct wal *w)
{
	for (size_t i = 0; i < w->n_segments; i++) {
		struct segment *s = w->segments[i];

		if (s->made)
			LL_APPEND2(w->dead, s, next_dead);
		else
			segment_free(w, s);
	}
	w->n_segments = 0;
	w->split = NULL;
}

static void replace_log(struct wal *w, struct segment *s)
{
	drop_chunks(w);
	io_close(w, &w->read_fd);
	drop_segments(w);
	w->segments = mem_grow(w->segments, &w->segments_cap, 1, sizeof(struct segment *));
	w->segments[w->n_segments++] = s;
	w->first_live = s->seq;
	w->n_slots = 0;
	w->base = w->last = s->base;
	w->current = s;
	w->place_offset = w->write_offset = WAL_BLOCK_BYTES;
	w->batch = 0;
	w->link = 0;
	w->spare_refused = false;
	w->done.log = false;
	if (w->repair != NULL)
		w->repair->last = s->base;
}

int wal_reset(struct wal *w, struct raft_pos pos, struct rfs_err *err)
{
	int rc;

	rfs_check(pos.index > 0 && pos.term <= w->term);
	writer_stop(w); /* this also writes the hard state if that is still queued */
	if (w->done.error == 0) {
		struct segment *s = segment_new(newest_file(w) + 2, first_segment_bytes(w), pos);

		s->begins_log = true;
		spare_drop(w);
		replace_log(w, s);
		(void)writer_do_round(w);
	}
	rc = w->done.error;
	if (rc != 0 && err != NULL)
		*err = w->err;
	w->stop = false;
	writer_start(w);
	return rc;
}
