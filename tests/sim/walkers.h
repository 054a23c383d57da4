/* Walkers: simulated hosts whose threads call stat(2) for a few directories all the time, and sometimes create, remove,
 * rename or chmod them. They use the real mount code, and the simulated kernel cache of dcache.h. The threads continue
 * while their mount is stopped, and may handle a reply late. */
#ifndef RFS_SIM_WALKERS_H
#define RFS_SIM_WALKERS_H

#include "loads.h"

extern const struct load_kind walkers_load;

#endif
