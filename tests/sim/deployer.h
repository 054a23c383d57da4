/* The workload of simulations with the setting `deploys`. One host deploys two versions of a tree in turn, and is
 * killed at random moments. Another host reads the files through its cache. Each file contains the number of its
 * deployment. */
#ifndef RFS_SIM_DEPLOYER_H
#define RFS_SIM_DEPLOYER_H

#include "host.h"

void deployer_start(struct sim *s);
void deployer_end(struct sim *s); /* call this when the simulator stops injecting faults */
void deployer_free(struct sim *s);
/* Check that the reference store (sim.newest) has all files of one deployment, and no others. */
void deployer_check(struct sim *s);
/* Returns what the simulation must still wait for on node `v` before it can end, or NULL. */
const char *deployer_find_work(const struct sim_node *v);

#endif
