/* The workload of simulations with the setting `locks`. Processes on several hosts take, convert and release shared and
 * exclusive locks of one file, as flock(2) and fcntl(2) do. After each log entry, the store must agree with
 * lock_model.h. */
#ifndef RFS_SIM_LOCKERS_H
#define RFS_SIM_LOCKERS_H

#include "host.h"

void lockers_start(struct sim *s);
/* Compare the store's locks with the model of Linux. Call this when the reference store (sim.newest) has executed a
 * command, but not for a duplicate that a client has resent. */
void lockers_check(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res);
void lockers_end(struct sim *s); /* call this when the simulator stops injecting faults */
void lockers_free(struct sim *s);

#endif
