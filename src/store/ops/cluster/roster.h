/* Stores the roster: the list of the hosts and services that may connect to the cluster. */
#ifndef RFS_STORE_OPS_ROSTER_H
#define RFS_STORE_OPS_ROSTER_H

#include "../common/op_fn.h"

/* An in-memory copy of the encoded roster of certificates, which is stored in the H records. */
struct store_roster_copy {
	struct buf bytes;
	uint64_t hash;
};

store_op_fn store_op_roster_set;
store_record_fn store_roster_load;

#endif
