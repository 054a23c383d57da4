/* The options of `raftctl sync`. The command line takes precedence over the settings file. */
#ifndef RFS_RAFTCTL_SYNC_OPTIONS_H
#define RFS_RAFTCTL_SYNC_OPTIONS_H

#include "../../sync/host/request.h"
#include "settings_file.h"

/* Parse the command line and the settings file into `o`. Settings for the connection to the cluster go into `ctl`
 * instead. Returns 0, or prints an error and returns an exit code. `o` borrows from `file`, which the caller frees, even
 * after an error. */
[[nodiscard]] int sync_options_take(struct ctl *ctl, struct settings_file *file,
                                    struct sync_request *o);

#endif
