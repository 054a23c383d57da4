/* Loads the cluster's protocol version when the store opens. The public functions of version.c are declared in
 * store.h. */
#ifndef RFS_STORE_MACHINE_VERSION_H
#define RFS_STORE_MACHINE_VERSION_H

#include "../records/state.h"

store_record_fn store_version_load;

#endif
