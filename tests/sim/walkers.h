/* Walkers: simulated hosts whose threads call stat(2) for a few directories all the time, and sometimes create, remove,
 * rename or chmod them. They use the real mount code, and the simulated kernel cache of dcache.h. The threads continue
 * while their mount is stopped, and may handle a reply late. */
#ifndef RFS_SIM_WALKERS_H
#define RFS_SIM_WALKERS_H

#include "sim.h"

void walkers_start(struct sim *s);
/* Check that no simulated kernel has stale names or attributes. Call this after each applied entry. */
void walkers_check(const struct sim *s);
void walkers_end(struct sim *s); /* call this when the simulator stops injecting faults */
void walkers_free(struct sim *s);

#endif
