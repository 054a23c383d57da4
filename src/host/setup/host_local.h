/* The machine on which this process runs. */
#ifndef RFS_HOST_SETUP_HOST_LOCAL_H
#define RFS_HOST_SETUP_HOST_LOCAL_H

#include "../state/host_machine.h"

extern const struct host_machine host_local;

#endif
