/* Removes the reports of hosts that are down, together with their failures and their turns. */
#ifndef RFS_SYNC_FORGET_H
#define RFS_SYNC_FORGET_H

#include "board.h"

#define SYNC_FORGET_MAX 256u
#define SYNC_DOWN_MAX   1024u /* of more hosts that are down, the oldest are forgotten */

/* Forget up to SYNC_FORGET_MAX hosts of `b` in one step. Errors: RFS_EPRECONDITION: the board has changed; and those of the
 * cluster. */
int sync_forget_hosts(const struct sync_cluster *c, const char *key, const struct sync_board *b,
                      struct sync_host *const *hosts, size_t n);
/* Forget the hosts beyond SYNC_DOWN_MAX, except those that the shortlist needs. */
void sync_forget_oldest(const struct sync_cluster *c, const char *key, const struct sync_board *b);

#endif
