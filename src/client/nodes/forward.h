/* Reach the leader through another node while it cannot be reached directly, for instance because
 * of a firewall.
 *
 * The client opens a second connection, links.forward, to a node that it can reach. In its hello
 * message, the client asks this node to forward everything to the leader (src/node/forward.c). From
 * then on the leader answers on this connection, and the client uses it like any other link: the
 * leader's status makes it the target (leader.h), and all unanswered requests are sent there, with
 * the same sequence numbers.
 *
 * Meanwhile the client keeps trying to connect to the leader directly. When that works, the direct
 * connection becomes the target, and links.forward is closed. */
#ifndef RFS_CLIENT_FORWARD_H
#define RFS_CLIENT_FORWARD_H

#include "leader.h"

/* Open the forwarding connection (links.forward) if the client needs one. Returns true if the caller must close that
 * connection. `why` then has the error, or the code 0 if there was none. */
bool forward_work(const struct leader *ld, struct rfs_err *why);
uint64_t forward_due(const struct leader *ld);

#endif
