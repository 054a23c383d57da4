/* Applies the user's choices for `raftctl init` and `raftctl join` (host.choices). */
#ifndef RFS_HOST_PROGRAMS_HOST_OPTIONS_H
#define RFS_HOST_PROGRAMS_HOST_OPTIONS_H

#include "../state/host.h"

/* Fill in `h` from the options and their defaults. The node's address stays empty unless --listen or --advertise gives
 * it. */
[[nodiscard]] int host_parse_options(struct host *h, struct rfs_err *err);
/* Check that a repeated `raftctl init` or `raftctl join` has the same settings as the first run. `h` holds the options
 * of the repeated command, and `saved` holds the settings from the existing host.json. */
int host_compare_options(const struct host *h, const struct host *saved, struct rfs_err *err);
/* Convert `path`, which need not exist, to an absolute path without symbolic links. `option` is the name of the option
 * to mention in an error. */
[[nodiscard]] int host_resolve_dir(const char *option, const char *path, char dir[HOST_DIR_BYTES],
                                   struct rfs_err *err);
/* Whether a mount at `mount` would hide the host's data or settings, or would be among them. */
bool host_overlaps_own_files(const struct host *h, const char *mount);

#endif
