/* Verifies this node's database against its checksum (src/store/check.h), at the start and then regularly.
 *
 * A small store, or one that was marked as damaged, is checked completely before the node answers anything. Of a large
 * store, only the beginning is checked at that time. Background jobs check the rest in steps, with a pause after each
 * step. Damage is reported to core_fail_store(). */
#ifndef RFS_REPLICA_CHECKING_H
#define RFS_REPLICA_CHECKING_H

#include "../core/core.h"

struct checking;

struct checking *checking_new(struct core *core);
/* Abandons an unfinished check. The check's background job must not be running. */
void checking_free(struct checking *ck);

/* Begin the first check of a store that was just opened. Blocks. */
void checking_begin(struct checking *ck);
/* Call this at the end of each turn of the event loop. Set `must_yield` if the store's files are about to be replaced
 * or rewritten. A check keeps them open, so it is then abandoned, and begins again later. */
void checking_work(struct checking *ck, bool must_yield);
uint64_t checking_wake_ms(const struct checking *ck);
void checking_repeat_soon(struct checking *ck);

/* Whether a check that began on demand has lately found the store intact, or checks are disabled. If not, such a check
 * begins or continues, without pauses, so call this again later. A result counts for a minute, unless the members
 * change. */
bool checking_demand(struct checking *ck);
bool checking_is_urgent(const struct checking *ck);       /* a demanded check has not ended yet */
bool checking_has_passed(const struct checking *ck);      /* its result still counts */
uint64_t checking_count_steps(const struct checking *ck); /* of the latest check */

/* When a check last found the store intact, in seconds since 1970. Returns 0 if no check has done so since this process
 * started. */
uint64_t checking_last_good_s(const struct checking *ck);

#endif
