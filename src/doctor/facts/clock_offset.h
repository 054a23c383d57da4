/* The offset between the clock of a node and the clock of this host.
 *
 * A node reads its clock after this host has sent a status request, and before the reply arrives. So each reply proves
 * a range for the offset that is as wide as the round trip, and several replies prove the intersection of their ranges.
 * A slow link or a busy machine widens a range, but the true offset always stays inside it. */
#ifndef RFS_DOCTOR_FACTS_CLOCK_OFFSET_H
#define RFS_DOCTOR_FACTS_CLOCK_OFFSET_H

#include "../../client/survey.h"

/* By how much the node's clock is ahead; negative: behind. A zeroed struct means that nothing is known. */
struct clock_offset {
	bool is_known;
	int64_t min_ms, max_ms;
};

/* Narrow `offset` with the reply of `n`. Does nothing if `n` has not replied. If the
 * reply contradicts `offset`, a clock was set in between, and only this reply counts. */
void clock_offset_add_reply(struct clock_offset *offset, const struct survey_node *n);
/* Returns the least distance between the two clocks that `offset` allows. */
int64_t clock_offset_proven_ms(const struct clock_offset *offset);
/* Append words that can follow "node 2", such as "is 49 to 52 ms ahead". */
void clock_offset_describe(const struct clock_offset *offset, struct buf *out);

#endif
