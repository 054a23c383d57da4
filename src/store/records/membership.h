/* The latest membership configuration. */
#ifndef RFS_STORE_RECORDS_MEMBERSHIP_H
#define RFS_STORE_RECORDS_MEMBERSHIP_H

#include "state.h"

struct store_membership {
	struct buf conf;
	struct raft_pos pos;
};

store_record_fn store_membership_load;

#endif
