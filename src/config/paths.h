/* Resolves the paths in the cluster file.
 *
 * A path such as "~/data" means another directory for each user, and so under sudo or systemd. A node's data must not
 * move with it. So data_directory means the first of these:
 *
 *   1. the target of its pin, a symbolic link that a node has created beside the cluster file (src/datadir/placement.h)
 *   2. the path as written, if a directory called "~" exists
 *   3. the expanded path
 *
 * The other paths have no pin. `file` is the absolute path of the cluster file. The functions that write to `out`
 * return false if the result is too long. Thread: any. */
#ifndef RFS_CONFIG_PATHS_H
#define RFS_CONFIG_PATHS_H

#include <limits.h>

/* Make `text` absolute, and expand nothing. */
bool config_path_as_written(const char *file, const char *text, char out[PATH_MAX]);
bool config_path_resolve(const char *file, const char *text, char out[PATH_MAX]);
bool config_path_resolve_pinned(const char *file, const char *text, char out[PATH_MAX]);

/* Get the path of the pin for `text`. Each text has its own, so a changed setting takes effect. */
bool config_path_of_pin(const char *file, const char *text, char out[PATH_MAX]);

#endif
