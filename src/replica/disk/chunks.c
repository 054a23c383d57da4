/* Reads a node's whole state in small pieces, for a snapshot or a backup. */
#include "chunks.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define WINDOW         4u          /* how many chunks may be unacknowledged at a time */
#define BUSY_MS        200u        /* for this time after a client's change, the speed is limited */
#define BYTES_A_SECOND (24u << 20) /* the limit for a snapshot or backup while clients write */

struct chunks {
	struct replica_job job; /* reads the next chunk */
	struct core *core;
	const struct changes *changes;
	struct chunks_reader reader;
	struct store_snapshot *sn;
	uint64_t next;         /* the chunk to read next */
	uint64_t known;        /* store_snapshot_seek() can reach the chunks up to this one */
	uint64_t acknowledged; /* the receiver has all chunks below this number */
	uint64_t bytes;        /* sent */
	uint64_t not_before_ms;
	bool reading, ended, closed;
	struct buf chunk;
	int rc;
	struct rfs_err err;
};

static void read_chunk(struct replica_job *job)
{
	struct chunks *ch = (struct chunks *)job;

	ch->rc = store_snapshot_next(ch->sn, &ch->chunk, &ch->err);
}

int chunks_open(struct chunks **out, struct core *core, const struct changes *changes,
                size_t chunk_bytes, const struct chunks_reader *reader, struct rfs_err *err)
{
	struct chunks *ch;
	struct store_snapshot *sn;
	int rc = core_damage(core) == NULL
	                 ? store_snapshot_open(core_store(core), chunk_bytes, &sn, err)
	                 : rfs_err_set(err, RFS_EBUSYLIMIT, CHUNKS_DAMAGED);

	if (rc != 0)
		return rc;
	ch = mem_zalloc(sizeof(*ch));
	ch->core = core;
	ch->changes = changes;
	ch->reader = *reader;
	ch->sn = sn;
	core_hold_store(core);
	*out = ch;
	return 0;
}

void chunks_close(struct chunks *ch)
{
	ch->closed = true;
	if (ch->reading)
		return; /* when the job has ended, chunk_read() closes the stream */
	store_snapshot_close(ch->sn);
	core_release_store(ch->core);
	buf_free(&ch->chunk);
	free(ch);
}

/* ---- reading ---- */

static void limit_speed(struct chunks *ch, size_t bytes)
{
	uint64_t now = core_now_ms(ch->core);

	if (ch->not_before_ms < now)
		ch->not_before_ms = now;
	if (now < changes_last_ms(ch->changes) + BUSY_MS)
		ch->not_before_ms += bytes * 1000 / BYTES_A_SECOND;
}

static void give_chunk(struct chunks *ch)
{
	uint64_t seq = ch->next++;

	rfs_check(!ch->ended && !ch->closed);
	if (ch->next > ch->known)
		ch->known = ch->next;
	if (seq < ch->acknowledged)
		return; /* do not send a chunk that the receiver has already */
	ch->bytes += ch->chunk.len;
	limit_speed(ch, ch->chunk.len);
	ch->reader.on_chunk(ch->reader.ctx, seq, &ch->chunk);
}

static void chunk_read(struct replica_job *job)
{
	struct chunks *ch = (struct chunks *)job;
	const struct chunks_reader *r = &ch->reader;

	rfs_check(ch->reading);
	if (ch->rc == RFS_ECORRUPT)
		core_fail_store(ch->core, &ch->err);
	if (core_is_inactive(ch->core) || core_damage(ch->core) != NULL) {
		ch->ended = true;
	} else if (!ch->closed && ch->rc > 0) {
		give_chunk(ch);
	} else if (!ch->closed && ch->rc == 0) {
		ch->ended = true;
		r->on_chunk(r->ctx, ch->next, NULL);
	} else if (!ch->closed) {
		ch->ended = true;
		r->on_error(r->ctx, &ch->err);
	}
	ch->reading = false;
	if (ch->closed)
		chunks_close(ch);
	else
		chunks_work(ch);
}

void chunks_work(struct chunks *ch)
{
	rfs_check(!ch->closed && ch->next <= ch->known);
	if (ch->reading || ch->ended || ch->next >= ch->acknowledged + WINDOW ||
	    core_now_ms(ch->core) < ch->not_before_ms)
		return;
	ch->reading = true;
	core_start_job(ch->core, &ch->job, REPLICA_JOB_READ, read_chunk, chunk_read);
}

void chunks_acknowledge(struct chunks *ch, uint64_t next)
{
	if (next > ch->acknowledged && next <= ch->next)
		ch->acknowledged = next;
	chunks_work(ch);
}

int chunks_seek(struct chunks *ch, uint64_t next)
{
	rfs_check(!ch->closed);
	if (ch->reading)
		return -EAGAIN;
	/* The receiver may have chunks from an earlier transfer. To reach chunk `next`, this node
	 * must read these chunks too, but give_chunk() does not send them. */
	ch->acknowledged = next;
	ch->next = next < ch->known ? next : ch->known;
	rfs_check(store_snapshot_seek(ch->sn, ch->next) == 0);
	ch->ended = false;
	chunks_work(ch);
	return 0;
}

/* ---- status ---- */

struct store_snapshot *chunks_snapshot(const struct chunks *ch)
{
	return ch->sn;
}

uint64_t chunks_bytes(const struct chunks *ch)
{
	return ch->bytes;
}
