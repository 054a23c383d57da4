/* Checks this node's store (src/store/check.h): at the start, and then regularly.
 *
 * A small store, and one that was marked as damaged, is checked before the node answers anything. Jobs
 * check the rest of a large one in steps, with a pause after each. Damage goes to core_fail_store(). */
#ifndef RFS_REPLICA_CHECKING_H
#define RFS_REPLICA_CHECKING_H

#include "../core/core.h"

struct checking {
	struct replica_job job; /* one step */
	struct core *core;

	struct store_check *check; /* NULL: none is in progress */
	bool is_in_step;
	uint64_t due_ms; /* of the next step */
	uint64_t began_ms, step_began_ns;
	raft_index applied; /* at the end of the last step */
	uint64_t good_s;    /* the date of the last good check */
	int rc;             /* of the last step */
	struct rfs_err err;
};

void checking_close(struct checking *ck); /* abandon the check; its job must have ended */

/* Begin the first check of a store that was just opened. Blocks. */
void checking_begin(struct checking *ck);
/* At the end of each turn. `must_yield`: another part waits until nothing reads the present files of the
 * store. The check is then abandoned, and begins again later. */
void checking_work(struct checking *ck, bool must_yield);
uint64_t checking_wake_ms(const struct checking *ck);
void checking_repeat_soon(struct checking *ck);

#endif
