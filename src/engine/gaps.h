/* Ranges of keys in which the database has no records.
 *
 * RocksDB only marks deleted records, and each cursor passes over these marks until a compaction
 * removes them, which may take days. So the engine remembers where a cursor has passed many of them,
 * and later cursors begin behind them. Thread: one. */
#ifndef RFS_ENGINE_GAPS_H
#define RFS_ENGINE_GAPS_H

#include "record_table.h"

/* Initialize it with zeros. */
struct gaps {
	struct gap *at; /* sorted by their ends */
	size_t n, cap;
};

/* Note that there is no record from the key `from` on, or above it if `after` is set, and below the
 * key `end`. Both keys have at most ENGINE_KEY_MAX bytes. */
void gaps_add(struct gaps *all, struct engine_bytes from, bool after, struct engine_bytes end);
/* The end of a gap that contains this position, borrowed until `all` changes; empty: none. */
struct engine_bytes gaps_find_end(const struct gaps *all, struct engine_bytes from, bool after);
/* Forget all gaps and free their memory. Call this when the database has changed. */
void gaps_clear(struct gaps *all);

#endif
