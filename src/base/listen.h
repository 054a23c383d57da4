/* Creates listening sockets. */
#ifndef RFS_BASE_LISTEN_H
#define RFS_BASE_LISTEN_H

#include <stdint.h>
#include "err.h"

/* Create a non-blocking socket that listens on a TCP port. `host`: an address, or a name, of which
 * the first usable address is taken; looking up a name blocks. `port` 0: any free port.
 * Returns the socket. Errors: -EHOSTUNREACH (unknown host name), -errno. */
int listen_on(const char *host, uint16_t port, struct rfs_err *err);

/* Create a non-blocking Unix socket `name` in `dir`, to which only this user and root can connect.
 * It replaces an existing file. The path may be longer than sockaddr_un allows. Returns the socket
 * or -errno. */
int listen_in_directory(const char *dir, const char *name);

#endif
