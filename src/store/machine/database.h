/* Opens the database of a store on disk. RocksDB writes files when it opens a database. If the disk has no room for
 * them, the database is opened only for reading until there is room. */
#ifndef RFS_STORE_MACHINE_DATABASE_H
#define RFS_STORE_MACHINE_DATABASE_H

#include "../records/state.h"

/* Open the database in s->dir as s->e, or open that of s->e again. Errors: as store_open(). */
int store_database_open(struct store *s, struct rfs_err *err);

#endif
