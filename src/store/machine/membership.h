/* Loads the Raft configuration when the store opens. The public functions of membership.c are declared in store.h. */
#ifndef RFS_STORE_MACHINE_MEMBERSHIP_H
#define RFS_STORE_MACHINE_MEMBERSHIP_H

#include "../records/state.h"

store_record_fn store_membership_load;

#endif
