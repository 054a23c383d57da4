/* Reads a data directory of the first release, and writes its contents in today's formats. Nothing
 * here changes the old directory. */
#ifndef RFS_LEGACY_CONVERT_DIR_H
#define RFS_LEGACY_CONVERT_DIR_H

#include <stdbool.h>
#include "../base/err.h"

/* Whether the first release wrote the data directory `dir`. False also if the directory is too
 * damaged to say: opening it then reports the damage. */
bool convert_dir_is_needed(const char *dir);

/* Write `store`, `wal` and, if `dir` has it, `peers` into the empty directory `to`, and sync them. */
int convert_dir(const char *dir, const char *to, struct rfs_err *err);

/* Set `path` to "DIR/NAME". The caller has checked that this fits. */
void convert_path(char *path, const char *dir, const char *name);

#endif
