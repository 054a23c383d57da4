/* Runs the agent (../sync.h) on this machine. */
#ifndef RFS_SYNC_HOST_RUN_H
#define RFS_SYNC_HOST_RUN_H

#include "request.h"

/* Keep the local directory request->dir equal to the cluster's directory request->key. With SYNC_FOREVER, this returns
 * only after a signal, or after an error that waiting cannot mend. The function catches signals (runner.h), and sets
 * *signum to the one of which the process should die, or to 0. */
[[nodiscard]] int sync_run(const struct sync_request *request, const struct sync_caller *caller,
                           int *signum, struct failure *f);

#endif
