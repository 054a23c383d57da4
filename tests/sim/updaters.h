/* Programs that read a value, compute the next one and write it, while their hosts are cut off again and again. Each of
 * the two hosts has a mount with read=available and a saved copy, as `raftctl join` sets it up.
 *
 *   updaters.c        runs the mounts and the programs, and injects their faults
 *   updaters_model.h  checks the values that they read and write */
#ifndef RFS_SIM_UPDATERS_H
#define RFS_SIM_UPDATERS_H

#include "loads.h"

extern const struct load_kind updaters_load;

#endif
