/* The files of an open database. RocksDB goes on using a file that was deleted, but could not open the
 * database again. And it keeps overwritten and deleted values in its files, until a scrub removes them. */
#ifndef RFS_ENGINE_ROCKS_FILES_H
#define RFS_ENGINE_ROCKS_FILES_H

#include <rocksdb/c.h>
#include <stdint.h>
#include "../base/err.h"

/* See engine_vtable.check_files(). */
int rocks_files_check(rocksdb_t *db, const char *dir, struct rfs_err *err);

/* The progress of a scrub. Initialize it with zeros. */
struct rocks_scrub {
	uint64_t compacted;  /* the mark for which all tables were rewritten */
	uint64_t last_table; /* the highest number of a table file after that */
};

/* See engine_vtable.scrub(). */
int rocks_scrub_run(struct rocks_scrub *sc, rocksdb_t *db, const char *dir, uint64_t mark,
                    struct rfs_err *err);
/* The mark of the last scrub; 0 if there was none, or if it cannot be read. */
uint64_t rocks_scrub_read_mark(const char *dir);

#endif
