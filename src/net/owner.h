/* Checks which local user is at the other end of a connection without TLS.
 *
 * Every local user can connect to a port on a loopback address. Without certificates, a connection
 * is allowed only if the peer's socket belongs to a trusted user. The kernel knows the socket's
 * user, so the check needs neither keys nor encryption.
 *
 * Only connections with a loopback address are checked: the kernel drops packets from other hosts
 * that have such an address. Other connections without TLS are allowed from every host and user. */
#ifndef RFS_NET_OWNER_H
#define RFS_NET_OWNER_H

#include <stdint.h>
#include "../base/err.h"

/* Check the peer of the connected TCP socket `fd`. Returns 0 if neither end has a loopback address,
 * or if the peer's socket belongs to root, to the user of this process, or to user `trusted`.
 * Returns -ECONNRESET if the peer has closed its end: that is no refusal, and the next attempt may
 * work. Otherwise RFS_EIDENTITY, also if the peer's user is unknown. The message is for the peer if
 * `accepted`, and otherwise for the user of this process.
 *
 * The peer's socket has no user before accept(2). So call this only for an accepted connection, or
 * after the server has sent something. */
[[nodiscard]] int owner_judge(int fd, uint32_t trusted, bool accepted, struct rfs_err *err);

#endif
