/* Debian builds RocksDB with assertions, and some damaged databases make them fail at every start. So if
 * RocksDB aborts the process, an empty file in the database's directory records that. From then on the
 * database counts as damaged, and the node replaces it like any other damaged store. */
#ifndef RFS_ENGINE_ROCKS_ABORT_H
#define RFS_ENGINE_ROCKS_ABORT_H

#include "../base/err.h"

/* Returns the path of that file for the database in `dir`; the caller frees it. */
char *rocks_abort_new_mark(const char *dir);
/* Error: RFS_ECORRUPT: the file exists. */
int rocks_abort_check(const char *mark, struct rfs_err *err);
/* Handle SIGABRT in this process. */
void rocks_abort_install(void);
/* This thread now runs RocksDB's code: an abort creates the file `mark`, which is borrowed until the
 * next call. NULL: the thread has left RocksDB. */
void rocks_abort_watch(const char *mark);

#endif
