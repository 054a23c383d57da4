/* Clients of etcd's API. */
#ifndef RFS_SIM_API_CLIENTS_H
#define RFS_SIM_API_CLIENTS_H

#include "loads.h"

extern const struct load_kind api_clients_load;

#endif
