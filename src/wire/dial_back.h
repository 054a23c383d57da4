/* A *dial-back*: a client asks node A to open a new connection to node B. A client on B's host uses this to test
 * whether that host's firewall still lets the other nodes in.
 *
 * The request is a struct wire_admin of the kind WIRE_ADMIN_DIAL_BACK, with B's id in `member`. Every node serves it
 * for clients of any role, even without a quorum. Node A looks up B's address itself; the client cannot choose it. The
 * code in src/node/ handles the request, and does not pass it on to src/replica/. */
#ifndef RFS_WIRE_DIAL_BACK_H
#define RFS_WIRE_DIAL_BACK_H

#include <errno.h>
#include "codec.h"

#define WIRE_ADMIN_DIAL_BACK ((enum wire_admin_kind)64)

/* The result codes of a dial-back. */
#define DIAL_BACK_REACHED 0
/* The node that was asked failed to connect, or cannot try at the moment. The message in the reply says which. */
#define DIAL_BACK_FAILED (-EHOSTUNREACH)
/* The target node seems to be stopped: it refused the new connection, and the node that was asked has no existing
 * connection to it. */
#define DIAL_BACK_STOPPED (-ECONNREFUSED)

#endif
