/* Chooses the hosts for the shortlist, so that rules.h and turns.h can judge from their reports alone.
 *
 * The list has each host that uses a turn or has a failure. So an excerpt never permits a test that the whole board would
 * forbid for safety. A few further hosts serve as examples of what has passed. These can become outdated, which only delays
 * a rollout until some host reads the whole board. */
#ifndef RFS_SYNC_EXCERPT_H
#define RFS_SYNC_EXCERPT_H

#include "board.h"

/* `b` may be an excerpt itself. A board of up to `few_hosts` is always read whole. The caller frees the list. */
struct sync_shortlist sync_choose_shortlist(const struct sync_board *b, size_t few_hosts);

#endif
