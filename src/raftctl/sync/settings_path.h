/* Turns a path in the settings file into the path that its author means. */
#ifndef RFS_RAFTCTL_SYNC_SETTINGS_PATH_H
#define RFS_RAFTCTL_SYNC_SETTINGS_PATH_H

#include <stdbool.h>
#include "../../base/err.h"

/* Expands ~, ~USER, $NAME and ${NAME}, and refuses other notations that only a shell or systemd knows. `is_literal` turns
 * that off, unless `value` begins with ~ or $. A relative path starts at the directory of the settings file `file`.
 * Gives *out. Error: RFS_ECONFIG. */
int settings_path_resolve(const char *file, const char *value, bool is_literal, char **out,
                          struct rfs_err *err);

#endif
