/* Registers a host under a unique name in the directory where the hosts publish their status reports (board.h).
 *
 * Another agent can already be using the name. That agent either runs on a clone of this host, or ran on this host
 * earlier and died. To find out which, this host resets the modification time of the file HOST.alive. A running agent
 * responds by rewriting the file, whereas a dead agent's file disappears when its session expires. If the other agent
 * responds, this host permanently appends "clone-" and a random number to its own name. */
#ifndef RFS_SYNC_JOIN_H
#define RFS_SYNC_JOIN_H

#include "local.h"
#include "member.h"

/* Read the hosts' reports, and create the file HOST.alive that shows this host as running. If this host lost its local
 * state, it recovers its list of failed versions from the report that it published earlier.
 * Errors: see member.h; -EAGAIN is also returned while another session still holds the host's name. */
[[nodiscard]] int sync_join(struct sync_member *m, struct sync_local *l, enum sync_scope scope,
                            struct rfs_err *err);

#endif
