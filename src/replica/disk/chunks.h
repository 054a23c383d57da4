/* Reads the state machine as a stream of chunks, for a snapshot or a backup.
 *
 * The stream contains the state at the time of chunks_open(), whatever is applied later. A job
 * reads each chunk. Only a few chunks may be unacknowledged at a time. While clients make changes,
 * a stream sends at most 24 MiB per second. */
#ifndef RFS_REPLICA_CHUNKS_H
#define RFS_REPLICA_CHUNKS_H

#include "../requests/changes.h"

#define CHUNKS_DAMAGED "the store of this node is damaged"

struct chunks;

struct chunks_reader {
	void *ctx;
	/* Send chunk number `seq`. After the last chunk, `chunk` is NULL. */
	void (*on_chunk)(void *ctx, uint64_t seq, const struct buf *chunk);
	/* Called if the state machine cannot be read. Must call chunks_close(). If it is damaged, the
	 * stream only stops: see core_fail_store(). */
	void (*on_error)(void *ctx, const struct rfs_err *err);
};

/* Begin a stream of chunks of `chunk_bytes` (0: the default). Errors: as store_snapshot_open();
 * RFS_EBUSYLIMIT: the state machine is damaged. */
[[nodiscard]] int chunks_open(struct chunks **out, struct core *core, const struct changes *changes,
                              size_t chunk_bytes, const struct chunks_reader *reader,
                              struct rfs_err *err);
/* End a stream. This may be called from on_chunk() and on_error(). */
void chunks_close(struct chunks *ch);

/* The source of the stream. The caller may choose its contents before the first chunks_work(). */
struct store_snapshot *chunks_snapshot(const struct chunks *ch);
uint64_t chunks_bytes(const struct chunks *ch); /* sent so far */

/* The receiver has acknowledged all chunks below number `next`, so the stream can continue. */
void chunks_acknowledge(struct chunks *ch, uint64_t next);
/* Continue the stream at chunk `next`. Returns -EAGAIN while a job is reading a chunk. */
[[nodiscard]] int chunks_seek(struct chunks *ch, uint64_t next);
/* Read the next chunk, unless too many are unacknowledged or the stream is too fast. */
void chunks_work(struct chunks *ch);

#endif
