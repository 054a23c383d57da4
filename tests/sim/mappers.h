/* The workload of simulations with the setting `maps`. Some hosts open one database as LMDB does: they lock a file, map
 * it, and then rely on shared memory. Hosts share no memory, so two of them must never have the file locked and mapped
 * at the same time. */
#ifndef RFS_SIM_MAPPERS_H
#define RFS_SIM_MAPPERS_H

#include "loads.h"

extern const struct load_kind mappers_load;

#endif
