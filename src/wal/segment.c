/* Creates the files of the log, the segments. Each first gets its full size under the name
 * log.tmp: with fallocate(2), or else by writing zeros. Also records where an entry is in them. */
#include <errno.h>
#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "wal_priv.h"

struct segment *segment_new(uint64_t seq, uint64_t size, struct raft_pos base)
{
	struct segment *s = mem_zalloc(sizeof(*s));

	s->seq = seq;
	s->size = size;
	wal_segment_name(seq, s->name);
	s->base = base;
	s->index_min = UINT64_MAX;
	s->fd = -1;
	return s;
}

void segment_free(struct wal *w, struct segment *s)
{
	if (s == NULL)
		return;
	io_close(w, &s->fd);
	free(s);
}

void spare_drop(struct wal *w)
{
	if (w->spare_fd < 0)
		return;
	io_close(w, &w->spare_fd);
	(void)io_unlink(w, WAL_SEGMENT_TMP, NULL);
	w->disk_bytes -= w->spare_filled;
	w->spare_filled = 0;
}

static int fill_with_zeros(struct wal *w, uint64_t upto, struct rfs_err *err)
{
	int rc = 0;

	if (w->spare_fd < 0)
		rc = io_open(w, WAL_SEGMENT_TMP, true, &w->spare_fd, err);
	/* The disk may have had no room to unlink the last one. */
	if (rc == -EEXIST && (rc = io_unlink(w, WAL_SEGMENT_TMP, err)) == 0)
		rc = io_open(w, WAL_SEGMENT_TMP, true, &w->spare_fd, err);
	w->can_allocate = rc == 0 && io_try_allocate(w, w->spare_fd, upto);
	if (w->can_allocate) {
		w->disk_bytes += upto - w->spare_filled;
		w->spare_filled = upto;
	}
	while (rc == 0 && w->spare_filled < upto) {
		uint64_t left = upto - w->spare_filled;
		size_t n = left < WAL_FILL_BYTES ? (size_t)left : WAL_FILL_BYTES;

		rc = io_write(w, w->spare_fd, WAL_SEGMENT_TMP, w->zeros, n, w->spare_filled, err);
		if (rc != 0)
			break;
		w->spare_filled += n;
		w->disk_bytes += n;
	}
	return rc == 0 ? io_sync(w, w->spare_fd, WAL_SEGMENT_TMP, err) : rc;
}

int spare_fill(struct wal *w, uint64_t upto, struct rfs_err *err)
{
	int rc;

	if (w->spare_fd >= 0 && w->spare_filled >= upto)
		return 0;
	/* On error, log.tmp is deleted, because it may lack data after a failed sync. */
	rc = fill_with_zeros(w, upto, err);
	if (rc != 0)
		spare_drop(w);
	return rc;
}

static int write_segment_head(struct wal *w, const struct segment *s, uint32_t link,
                              struct rfs_err *err)
{
	struct wal_segment_head h = {.incarnation = w->identity.incarnation,
	                             .seq = s->seq,
	                             .size = s->size,
	                             .base = s->base,
	                             .link = link};
	uint8_t head[WAL_HEAD_BYTES];
	int rc;

	wal_segment_put(head, &h);
	rc = io_write(w, w->spare_fd, WAL_SEGMENT_TMP, head, sizeof(head), 0, err);
	return rc == 0 ? io_sync(w, w->spare_fd, WAL_SEGMENT_TMP, err) : rc;
}

int segment_make(struct wal *w, struct segment *s, uint32_t link, struct rfs_err *err)
{
	int rc;

	rc = spare_fill(w, s->size, err);
	rfs_check(rc != 0 || w->spare_filled == s->size);
	if (rc == 0)
		rc = write_segment_head(w, s, link, err);
	if (rc == 0)
		rc = io_rename(w, WAL_SEGMENT_TMP, s->name, err);
	if (rc == 0)
		rc = io_sync_dir(w, err);
	if (is_no_room(rc)) /* a second sync of the same name would prove nothing */
		(void)io_unlink(w, s->name, NULL);
	if (rc != 0) {
		spare_drop(w);
		return rc;
	}
	s->fd = w->spare_fd;
	w->zeros_end = w->can_allocate ? 0 : s->size;
	w->spare_fd = -1;
	w->spare_filled = 0;
	(void)pthread_mutex_lock(&w->mu);
	s->made = true;
	(void)pthread_mutex_unlock(&w->mu);
	return 0;
}

void table_put(struct wal *w, const struct raft_entry *e, uint64_t offset, struct chunk *chunk)
{
	rfs_check(e->pos.index > w->base.index && e->pos.index <= w->last.index + 1);
	w->n_slots = e->pos.index - w->base.index - 1;
	w->slots = mem_grow(w->slots, &w->slots_cap, w->n_slots + 1, sizeof(*w->slots));
	w->slots[w->n_slots++] = (struct slot){chunk, e->pos.term, (uint32_t)offset,
	                                       e->len & 0xffffff, e->kind & 0xff};
	w->last = e->pos;
	if (e->pos.index < newest_segment(w)->index_min)
		newest_segment(w)->index_min = e->pos.index;
}
