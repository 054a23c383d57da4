/* Hides the hosts whose certificates the cluster no longer lists. Their reports still count for the agents, so a summary is
 * judged with all hosts, and hides some afterwards. A host that holds a turn or rejects the version is never hidden. */
#ifndef RFS_SYNC_REMOVED_H
#define RFS_SYNC_REMOVED_H

#include "summary.h"

/* Copy the names of the cluster's `n` certificates. From now on, the summaries in `all` hide the removed hosts. */
void sync_summaries_set_certs(struct sync_summaries *all, size_t n,
                              const char *(*name_at)(const void *ctx, size_t i), const void *ctx);
/* The board with the hidden hosts, as the functions of rules.h need it. The result borrows from `s`. */
struct sync_board sync_whole_board(const struct sync_summary *s);

/* Take the removed hosts out of s->board, or put them back. */
void sync_hide_removed(struct sync_summary *s);
void sync_unhide_removed(struct sync_summary *s);

#endif
