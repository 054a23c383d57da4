/* Updates the history at the end of a log entry: adds points to it, and saves the old values of the records that the
 * entry has changed. */
#ifndef RFS_STORE_PAST_KEEP_H
#define RFS_STORE_PAST_KEEP_H

#include "../records/state.h"

/* Update the history for the command that was just applied. Call this at the end of each command, with its
 * operation. */
void store_past_keep(struct store *s, const struct fs_op *op);

#endif
