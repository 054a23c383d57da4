/* Tries the installed programs, before a command stops the ones that work. */
#ifndef RFS_RAFTCTL_HOST_HOST_TRIAL_H
#define RFS_RAFTCTL_HOST_HOST_TRIAL_H

#include "../state/host.h"

/* Check that the raftd and the raftfs that this host would start can run, as the user who would run them. With
 * `checks_settings`, raftd must also accept the cluster file and the certificate. Changes nothing. Error: -EIO. */
int host_try_programs(const struct host *h, bool checks_settings, struct rfs_err *err);

#endif
