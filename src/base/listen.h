/* Creates listening sockets. */
#ifndef RFS_BASE_LISTEN_H
#define RFS_BASE_LISTEN_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include "err.h"

/* Create a non-blocking socket that listens on a TCP port. `host`: an address, or a name, of which
 * the first usable address is taken, if possible no loopback address; looking up a name blocks.
 * `port` 0: any free port. Returns the socket. Errors: -EHOSTUNREACH (unknown host name), -errno. */
int listen_on(const char *host, uint16_t port, struct rfs_err *err);

/* Check that `host` is an address of this machine, or a name for one. Looking up a name blocks.
 * Errors: -EADDRNOTAVAIL, -EHOSTUNREACH (unknown host name). */
int listen_probe(const char *host);
/* Whether no socket can be bound to `address`, whose port is 0, because this machine lacks it. */
bool listen_lacks_address(const struct sockaddr *address, socklen_t size);
bool listen_is_numeric(const char *host); /* an address, and not a name */
/* Whether `host` has only loopback addresses. Looking up a name blocks. */
bool listen_is_loopback(const char *host);
/* Refuse a host name that has only loopback addresses, as Debian's /etc/hosts gives to the name of
 * the machine. "localhost" and numeric addresses are accepted. Error: RFS_ECONFIG. */
int listen_check_name(const char *host, struct rfs_err *err);

/* Create a non-blocking Unix socket `name` in `dir`, to which only this user and root can connect.
 * It replaces an existing file. The path may be longer than sockaddr_un allows. Returns the socket
 * or -errno. */
int listen_in_directory(const char *dir, const char *name);

#endif
