/* In each run with a history, an admin sets its modes and limits, and creates and deletes snapshots. */
#ifndef RFS_SIM_ARCHIVIST_H
#define RFS_SIM_ARCHIVIST_H

#include "loads.h"

extern const struct load_kind archivist_load;

#endif
