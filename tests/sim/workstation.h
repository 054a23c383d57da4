/* Workstations: simulated hosts on which processes open, lock, write and close files through the real mount code
 * (fuse/core/).
 *
 *   workstation.c  starts scripts, and causes the faults that concern them
 *   script.h       the scripts; script_run.h executes one
 *   kernel.h       turns system calls into requests to the mount
 *   watch_files.h  checks the results */
#ifndef RFS_SIM_WORKSTATION_H
#define RFS_SIM_WORKSTATION_H

#include "loads.h"

extern const struct load_kind workstations_load;

#endif
