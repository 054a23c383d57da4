/* The workload of simulations with the setting `maps`. Some hosts open one database as LMDB does: they lock a file, map
 * it, and then rely on shared memory. Hosts share no memory, so two of them must never have the file locked and mapped
 * at the same time. */
#ifndef RFS_SIM_MAPPERS_H
#define RFS_SIM_MAPPERS_H

#include "host.h"

void mappers_start(struct sim *s);
void mappers_end(struct sim *s); /* call this when the simulator stops injecting faults */
void mappers_free(struct sim *s);

#endif
