/* Sets aside the user's own files in the local directory DIR before a version replaces them, and restores them if that
 * version is rolled back. The files are saved under their relative paths in STATE_ORIGINAL, a subdirectory of sync's
 * state directory (state.h). They are only linked or renamed, so they come back with their inodes and attributes.
 *
 * Each function can safely be repeated after a crash. Errors: -errno. */
#ifndef RFS_SYNC_DIRECTORY_ASIDE_H
#define RFS_SYNC_DIRECTORY_ASIDE_H

#include "manifest.h"
#include "state.h"

bool aside_exists(const struct state_dir *s);
/* Call aside_open() before aside_add() or aside_restore(), and aside_close() afterwards. aside_open() returns a
 * descriptor of STATE_ORIGINAL, the directory with the saved files. Pass it to the other functions as `original`. */
[[nodiscard]] int aside_open(const struct state_dir *s);
[[nodiscard]] int aside_close(const struct state_dir *s, int original);

/* Save the user's file or directory `e` in the directory `original`. A file is hard-linked if possible, so it also
 * stays in the local directory until the caller replaces it. Returns -EEXIST if a different file is already saved
 * under the same path. */
[[nodiscard]] int aside_add(const struct state_dir *s, int original, const struct entry *e);
/* Move the user's saved files back into the local directory. `shown` lists the files of the version that the directory
 * currently contains. A saved file is not moved back if its path is listed in `shown`. */
[[nodiscard]] int aside_restore(const struct state_dir *s, int original,
                                const struct manifest *shown);

/* Files that a user adds or edits later are saved too, but never moved back. Each kind keeps its newest ASIDE_LOCAL_MAX
 * archives, so that a program which keeps editing a file cannot displace an added one. */
#define ASIDE_LOCAL_MAX 20u
enum aside_kind { ASIDE_ADDED, ASIDE_EDITED };
/* Call aside_add_local() for each file, and then aside_finish_local(), which packs them and logs where they are. */
[[nodiscard]] int aside_add_local(const struct state_dir *s, enum aside_kind kind,
                                  const struct entry *e);
[[nodiscard]] int aside_finish_local(const struct state_dir *s, enum aside_kind kind);

/* Turn the files that were set aside into a permanent backup, whose name has a timestamp. Logs the backup's path. A
 * backup inside DIR is archived with tar(1) if possible, so that no service can load it. */
[[nodiscard]] int aside_keep_for_good(const struct state_dir *s);
/* Like aside_keep_for_good(), but for the directory `name` in the directory `at`. */
[[nodiscard]] int aside_keep_dir(const struct state_dir *s, int at, const char *name);

#endif
