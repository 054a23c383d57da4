/* Hides a host from the rollout status if its certificate was removed from the cluster. The reports of such hosts still
 * influence the rollout, so the status is first computed from all hosts, and only then are these hosts hidden. A host
 * is never hidden if it holds an update slot, or if the current version is rejected because it failed on that host.
 *
 * Removing a certificate neither lifts a rejection nor frees a slot. Otherwise a bad version could break one
 * replacement host after another. */
#ifndef RFS_SYNC_REMOVED_H
#define RFS_SYNC_REMOVED_H

#include "../roster/roster.h"
#include "summary.h"

/* Copy the names of the certificates in `roster` into `all`. Each summary in `all` then hides the hosts whose
 * certificate is not among them. */
void sync_summaries_set_certs(struct sync_summaries *all, const struct roster *roster);
/* Returns the reports of all hosts, including those hidden from s->board because their certificates were removed. The
 * functions in rules.h need all reports. The result borrows from `s`. */
struct sync_board sync_whole_board(const struct sync_summary *s);

/* sync_hide_removed() takes a host out of s->board if the cluster has removed that host's certificate, with the
 * exceptions described above. sync_unhide_removed() puts the hidden hosts back. */
void sync_hide_removed(struct sync_summary *s);
void sync_unhide_removed(struct sync_summary *s);

#endif
