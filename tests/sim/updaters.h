/* Programs that read a value, compute the next one and write it, while their hosts are cut off again and again. Two hosts
 * have mounts that can write, mostly with the default options. A third one only reads, through a mount with
 * ro,read=available or ro,read=local.
 *
 *   updaters.c        runs the mounts and the programs, and injects their faults
 *   updaters_model.h  checks the values that they read and write */
#ifndef RFS_SIM_UPDATERS_H
#define RFS_SIM_UPDATERS_H

#include "loads.h"

extern const struct load_kind updaters_load;

#endif
