/* Suggests which command to run after an undo has failed. */
#ifndef RFS_HISTORY_UNDO_UNDO_ADVICE_H
#define RFS_HISTORY_UNDO_UNDO_ADVICE_H

#include "undo_request.h"

/* Print the `raftctl revert` commands to use instead of the undo. Call this after a failure that set
 * undo.needs_revert. */
void undo_advise_revert(const struct undo_request *r);
/* Call this if `raftctl log` has no change with `number`. That change may have been overwritten before the history kept
 * it. If so, print how to revert to the nearest earlier version. */
void undo_advise_for_lost_number(struct undo_request *r, uint64_t number);

#endif
