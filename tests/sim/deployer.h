/* The workload of simulations with the setting `deploys`. One host deploys two versions of a tree in turn, and is
 * killed at random moments. Another host reads the files through its cache. Each file contains the number of its
 * deployment. */
#ifndef RFS_SIM_DEPLOYER_H
#define RFS_SIM_DEPLOYER_H

#include "loads.h"

extern const struct load_kind deployer_load;

/* Returns what the simulation must still wait for before it can end, or NULL. */
const char *deployer_find_work(struct sim *s);

#endif
