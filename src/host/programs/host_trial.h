/* Checks that the installed raftd and raftfs can start. `raftctl upgrade` runs this check first, so that the upgrade
 * does not stop working processes and then fail to start the new ones. */
#ifndef RFS_HOST_PROGRAMS_HOST_TRIAL_H
#define RFS_HOST_PROGRAMS_HOST_TRIAL_H

#include "../state/host.h"

/* Check that the installed raftd and raftfs can be executed by the users that will run them. With `checks_settings`,
 * also check that raftd accepts the cluster file and the certificate. The test runs do not change any files. Error:
 * -EIO. */
[[nodiscard]] int host_try_programs(const struct host *h, bool checks_settings,
                                    struct rfs_err *err);

#endif
