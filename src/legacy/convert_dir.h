/* Reads a data directory of the first release, and writes its contents in today's formats. Nothing
 * here changes the old directory. The caller has checked that the paths fit into PATH_MAX. */
#ifndef RFS_LEGACY_CONVERT_DIR_H
#define RFS_LEGACY_CONVERT_DIR_H

#include <stdbool.h>
#include "../base/err.h"

/* Whether the first release wrote the data directory `dir`. False also if the directory is too
 * damaged to say: opening it then reports the damage. */
bool convert_dir_is_needed(const char *dir);

/* An empty directory, and the names that today's release uses in it. */
struct convert_target {
	const char *dir;
	const char *store, *log, *incarnations;
};

/* Write the store, the log and, if `dir` has them, the incarnations to `to`, and sync them. */
int convert_dir(const char *dir, const struct convert_target *to, struct rfs_err *err);

/* What else the first release may have left in `dir`. Ends with NULL. */
extern const char *const convert_dir_leftovers[];

#endif
