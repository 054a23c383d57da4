/* Opens the database of a store on disk. RocksDB writes files when it opens a database. If the disk has no space for
 * these files, the database is opened read-only until space is available. */
#ifndef RFS_STORE_MACHINE_DATABASE_H
#define RFS_STORE_MACHINE_DATABASE_H

#include "../records/state.h"

/* Open the database in the directory s->dir. If s->e is NULL, create a storage engine for the database, and assign it
 * to s->e. Otherwise reopen the database with the existing engine. The errors are those of store_open(). */
[[nodiscard]] int store_database_open(struct store *s, struct rfs_err *err);

#endif
