/* The workload of simulations with the setting `holds`. Some hosts take one lock as `raftctl lock run` does
 * (src/client/holder.h). No host may lose the lock before the deadline at which raftctl kills its command. That
 * deadline is measured on the host's own clock. */
#ifndef RFS_SIM_HOLDERS_H
#define RFS_SIM_HOLDERS_H

#include "host.h"

void holders_start(struct sim *s);
/* Check that no host has lost its lock too early. Call this after each change of the reference store (sim.newest). */
void holders_check(struct sim *s);
void holders_end(struct sim *s); /* call this when the simulator stops injecting faults */
void holders_free(struct sim *s);

#endif
