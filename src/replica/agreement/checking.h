/* Checks this node's store (src/store/check.h): at the start, and then regularly.
 *
 * A small store, and one that was marked as damaged, is checked before the node answers anything. Of a large
 * store, only the beginning is checked then. Background jobs check the rest in steps, with a pause after each
 * step. Damage goes to core_fail_store(). */
#ifndef RFS_REPLICA_CHECKING_H
#define RFS_REPLICA_CHECKING_H

#include "../core/core.h"

struct checking;

struct checking *checking_new(struct core *core);
void checking_free(struct checking *ck); /* after the end of its job; abandons the check */

/* Begin the first check of a store that was just opened. Blocks. */
void checking_begin(struct checking *ck);
/* Call this at the end of each turn. `must_yield`: another part of the replica needs all readers of the store's
 * present files to finish. The check is then abandoned, and begins again later. */
void checking_work(struct checking *ck, bool must_yield);
uint64_t checking_wake_ms(const struct checking *ck);
void checking_repeat_soon(struct checking *ck);
/* When a check last found the store intact, in seconds since 1970; 0: not since the start. */
uint64_t checking_last_good_s(const struct checking *ck);

#endif
