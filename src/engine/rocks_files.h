/* Detects that a file of an open database was deleted. RocksDB keeps using the deleted file through its open
 * descriptor, but would fail to open the database again. */
#ifndef RFS_ENGINE_ROCKS_FILES_H
#define RFS_ENGINE_ROCKS_FILES_H

#include <rocksdb/c.h>
#include "../base/err.h"

/* Returns RFS_ECORRUPT if a file of the open database in `dir` is missing. Any thread may call this. */
[[nodiscard]] int rocks_files_check(rocksdb_t *db, const char *dir, struct rfs_err *err);

#endif
