/* The excuses that the loads with mounts and locks share. */
#ifndef RFS_SIM_MOUNT_LIMITS_H
#define RFS_SIM_MOUNT_LIMITS_H

#include "host.h"

uint64_t mount_draw_clock_rate(struct sim *s); /* for load_add_host() */

/* Fail the run unless `result` is a success, or an error that says that the cluster was unavailable or full. `result` is
 * that of a system call or of a client's request. The caller handles the errors that are answers, such as EAGAIN. */
void mount_check_result(const struct sim_host *h, int result);
/* The same for a change of random names or inodes, which may also fail because of the state of the tree. */
void mount_check_random_change(const struct sim_host *h, int result);

#endif
