/* Migrates a data directory of the first release. src/legacy/ knows its formats. */
#ifndef RFS_DATADIR_MIGRATION_H
#define RFS_DATADIR_MIGRATION_H

#include "../base/err.h"
#include "paths.h"

/* Migrate the data directory `dir` if the first release wrote it, or finish an interrupted
 * migration. The caller holds the directory's lock. After an error or a crash, the old data or the
 * new data is complete. Blocks.
 * Errors: RFS_ECORRUPT, RFS_EVERSION, -ENOSPC, -errno. */
[[nodiscard]] int migration_run(const char *dir, struct rfs_err *err);

/* Where a tool finds the log and the store of a data directory, without migrating it. */
struct migration_view {
	char wal[DATADIR_PATH_MAX], store[DATADIR_PATH_MAX];
	/* A temporary directory with a converted copy of the data; "" unless the first release wrote the data. If it is
	 * set, `store` is a path inside it, and the conversion has already checked the commands in the log. */
	char copy[PATH_MAX];
};
/* Find the log and the store of the data directory `dir`, and change nothing there. The caller must call
 * migration_view_close(), also after an error. */
[[nodiscard]] int migration_view_open(struct migration_view *v, const char *dir,
                                      struct rfs_err *err);
void migration_view_close(struct migration_view *v);

#endif
