/* A mount with a saved copy. */
#ifndef RFS_SIM_COPIES_H
#define RFS_SIM_COPIES_H

#include "loads.h"

extern const struct load_kind copies_load;

#endif
