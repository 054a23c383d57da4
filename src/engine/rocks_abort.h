/* Debian builds RocksDB with assertions enabled, and some damaged databases trigger an assertion at every start. So
 * when RocksDB aborts the process, an empty marker file is created in the database's directory. From then on the
 * database is treated as damaged, and the node replaces it like any other damaged store. */
#ifndef RFS_ENGINE_ROCKS_ABORT_H
#define RFS_ENGINE_ROCKS_ABORT_H

#include "../base/err.h"

/* Returns the path of the file that records an abort of the database in `dir`. The caller frees the path. */
char *rocks_abort_new_mark(const char *dir);
/* Returns RFS_ECORRUPT if the marker file `mark` exists, which means that RocksDB aborted while using this database. */
[[nodiscard]] int rocks_abort_check(const char *mark, struct rfs_err *err);
/* Install the process-wide SIGABRT handler that creates the marker file. */
void rocks_abort_install(void);
/* Call this before the thread enters RocksDB: an abort then creates the file `mark`. Call it with NULL after
 * the thread has left RocksDB. Borrows `mark` until the next call. */
void rocks_abort_watch(const char *mark);

#endif
