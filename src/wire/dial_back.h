/* A *dial-back*: a client asks a node to open a new connection to another member. So a host can find out whether its
 * firewall still lets the others reach its node.
 *
 * The request is a struct wire_admin with this kind and `member`. Any node answers any role, also without a quorum.
 * The node chooses the address. src/node/ answers, so the kind never reaches a replica. */
#ifndef RFS_WIRE_DIAL_BACK_H
#define RFS_WIRE_DIAL_BACK_H

#include <errno.h>
#include "codec.h"

#define WIRE_ADMIN_DIAL_BACK ((enum wire_admin_kind)64)

/* The codes of the reply. Releases up to 1.1.0 refuse the request with another code. */
#define DIAL_BACK_REACHED 0
#define DIAL_BACK_FAILED  (-EHOSTUNREACH) /* also: the node cannot try now; the text says why */
#define DIAL_BACK_STOPPED (-ECONNREFUSED) /* the port is closed, and no older connection exists */

#endif
