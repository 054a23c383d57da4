/* Remembers *gaps*: ranges of keys in which the database has no records.
 *
 * RocksDB replaces a deleted record by a tombstone. Each cursor must skip the tombstones until a compaction removes
 * them, which may take days. So the engine remembers where a cursor has skipped many of them, and later cursors begin
 * after that range. These functions are not thread-safe. */
#ifndef RFS_ENGINE_GAPS_H
#define RFS_ENGINE_GAPS_H

#include "record_table.h"

/* A set of key ranges that are known to have no records. Initialize it with zeros. */
struct gaps {
	struct gap *at; /* sorted by the key at which each gap ends */
	size_t n, cap;
};

/* Record that the database has no record between the keys `from` and `end`. The range excludes `end`, and
 * excludes `from` if `after` is set. Both keys have at most ENGINE_KEY_MAX bytes. */
void gaps_add(struct gaps *all, struct engine_bytes from, bool after, struct engine_bytes end);
/* Find a known empty range that contains the key `from`, or, if `after` is set, the position just after that key.
 * Returns the end of the range, which is borrowed until `all` changes. The result is empty if there is no such
 * range. */
struct engine_bytes gaps_find_end(const struct gaps *all, struct engine_bytes from, bool after);
/* Forget all gaps and free their memory. Call this when the database has changed. */
void gaps_clear(struct gaps *all);

#endif
