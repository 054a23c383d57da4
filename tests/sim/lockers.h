/* The workload of simulations with the setting `locks`. Processes on several hosts take, convert and release shared and
 * exclusive locks of one file, as flock(2) and fcntl(2) do. After each log entry, the store must agree with
 * lock_model.h. */
#ifndef RFS_SIM_LOCKERS_H
#define RFS_SIM_LOCKERS_H

#include "loads.h"

extern const struct load_kind lockers_load;

#endif
