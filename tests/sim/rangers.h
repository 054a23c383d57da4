/* The workload of simulations with the setting `ranges`. Processes on three mounts lock, convert, test and release byte
 * ranges of one file, and read and write what they have locked. One mount is usually much busier than the others, or all
 * mostly read, so that the mounts grant most locks themselves. Half of the hosts that only read have ro,read=available.
 * rangers_model.h has the checks. */
#ifndef RFS_SIM_RANGERS_H
#define RFS_SIM_RANGERS_H

#include "loads.h"

extern const struct load_kind rangers_load;

#endif
