/* RocksDB keeps overwritten and deleted values in its files. A scrub rewrites the files to remove these values.
 * The caller identifies each scrub by a number, the *mark*, which is stored when the scrub is complete. */
#ifndef RFS_ENGINE_ROCKS_SCRUB_H
#define RFS_ENGINE_ROCKS_SCRUB_H

#include <rocksdb/c.h>
#include <stdint.h>
#include "../base/err.h"

/* The progress of a scrub, so that a retry need not rewrite the database again. Initialize it with zeros. */
struct rocks_scrub {
	/* The number (mark) of the last scrub that finished rewriting all table files. */
	uint64_t compacted;
	/* The highest table file number right after that rewrite. All the files that the rewrite replaced have this
	 * number or a lower one. */
	uint64_t last_table;
};

/* Erase all overwritten and deleted values from the files, except those still visible in open RocksDB snapshots. Then
 * store `mark`, the number of this scrub. After an error, call this again later. -EAGAIN means that a cursor still uses
 * an old file. */
[[nodiscard]] int rocks_scrub_run(struct rocks_scrub *sc, rocksdb_t *db, const char *dir,
                                  uint64_t mark, struct rfs_err *err);
/* Read the number (mark) of the last completed scrub. Returns 0 if there was none, or if it cannot be read. */
uint64_t rocks_scrub_read_mark(const char *dir);

#endif
