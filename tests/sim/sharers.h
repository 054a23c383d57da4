/* The workload of simulations with the setting `shares`. Two mounts rewrite a file in two steps under an exclusive
 * lock. A mount with the role reader reads it under a shared lock, and must see neither a change nor unfinished
 * work. */
#ifndef RFS_SIM_SHARERS_H
#define RFS_SIM_SHARERS_H

#include "loads.h"

extern const struct load_kind sharers_load;

#endif
