/* Gives a host its place on the board.
 *
 * If another session has the host's name, that is either a clone of this host, or its own dead predecessor. To find out, the
 * host sets the date of the file HOST.alive back. A running agent answers by writing the file again, whereas the file of a
 * dead one vanishes. After an answer, this host adds "clone-" and a random number to its name, for good. */
#ifndef RFS_SYNC_JOIN_H
#define RFS_SYNC_JOIN_H

#include "local.h"
#include "member.h"

/* Read the board, and make sure that it shows this host as running. If the board has the report of a local directory that
 * was lost, the host inherits its failures. Errors: those of member.h; -EAGAIN also while the host waits for its name. */
int sync_join(struct sync_member *m, struct sync_local *l, enum sync_scope scope,
              struct rfs_err *err);

#endif
