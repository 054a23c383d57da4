/* Workstations: simulated hosts on which processes open, lock, write and close files through the real mount code
 * (fuse/core/).
 *
 *   workstation.c  starts scripts, and causes the faults that concern them
 *   script.h       the scripts; script_run.h executes one
 *   kernel.h       turns system calls into requests to the mount
 *   watch_files.h  checks the results */
#ifndef RFS_SIM_WORKSTATION_H
#define RFS_SIM_WORKSTATION_H

#include "sim.h"

void workstations_start(struct sim *s);
/* After the last fault, the simulated hosts start no more scripts, and shut down when all have ended. Returns what they
 * still wait for, or NULL. */
const char *workstations_find_work(const struct sim *s);
void workstations_free(struct sim *s);

#endif
