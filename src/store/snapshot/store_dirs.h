/* Manages the store's directory `dir`, and the sibling directories that are used to install a Raft snapshot. Functions
 * return 0 or a negative error, with a message in `err`. */
#ifndef RFS_STORE_SNAPSHOT_STORE_DIRS_H
#define RFS_STORE_SNAPSHOT_STORE_DIRS_H

#include "../store.h"

#define STORE_IMPORT_SUFFIX ".import" /* suffix of the directory that receives a Raft snapshot */

[[nodiscard]] int store_place_path(const char *dir, const char *suffix, char out[STORE_PATH_MAX],
                                   struct rfs_err *err);
[[nodiscard]] int store_place_remove(const char *dir, const char *suffix, struct rfs_err *err);
/* If the process crashed while a received Raft snapshot replaced the old store, complete the
 * replacement. Call this before the engine opens `dir`. */
[[nodiscard]] int store_place_recover(const char *dir, struct rfs_err *err);

#endif
