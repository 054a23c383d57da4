/* Removes the status reports (report.h) of hosts that are down. Removing a host's report also discards its failed
 * tests, and frees its update slot. */
#ifndef RFS_SYNC_FORGET_H
#define RFS_SYNC_FORGET_H

#include "board.h"

#define SYNC_FORGET_MAX 256u
/* If more hosts than this are down, sync_forget_oldest() removes the oldest of their reports. */
#define SYNC_DOWN_MAX 1024u

/* Remove the reports of the `n` `hosts` in one transaction. The hosts must be entries of `b`, and `n` must not exceed
 * SYNC_FORGET_MAX. Returns RFS_EPRECONDITION if one of these reports or the file .shortlist changed after `b` was read.
 * Other errors come from the cluster. */
[[nodiscard]] int sync_forget_hosts(struct cluster *c, const char *key, const struct sync_board *b,
                                    struct sync_host *const *hosts, size_t n);
/* If more than SYNC_DOWN_MAX hosts are down, remove the oldest of their reports. The report of a host that holds an
 * update slot or failed recently (sync_host.is_needed) is kept. */
void sync_forget_oldest(struct cluster *c, const char *key, const struct sync_board *b);

#endif
