/* Runs nodes as children of this process. */
#ifndef RFS_RAFTCTL_LOCAL_SUPERVISE_H
#define RFS_RAFTCTL_LOCAL_SUPERVISE_H

#include "cluster.h"

/* Start nodes, and restart them after a crash, until SIGINT, SIGTERM or SIGHUP. Returns an exit
 * code. Closes the file descriptor `lock` (-1: none) as soon as supervisor.pid is written. */
int supervise(const struct cluster *c, const struct cluster_choice *choice, int lock);

#endif
