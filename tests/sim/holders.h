/* The workload of simulations with the setting `holds`. Some hosts take one lock as `raftctl lock run` does
 * (src/client/holder.h). No host may lose the lock before the deadline at which raftctl kills its command. That
 * deadline is measured on the host's own clock. */
#ifndef RFS_SIM_HOLDERS_H
#define RFS_SIM_HOLDERS_H

#include "loads.h"

extern const struct load_kind holders_load;

#endif
