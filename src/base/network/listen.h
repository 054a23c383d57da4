/* Creates listening sockets. */
#ifndef RFS_BASE_LISTEN_H
#define RFS_BASE_LISTEN_H

#include <stdint.h>
#include <sys/socket.h>
#include "../err.h"

#define LISTEN_SOCKETS_MAX 16u

/* Non-blocking sockets that listen on one port, at the addresses of one host. */
struct listen_sockets {
	int poll_fd; /* readable while a connection waits */
	int fds[LISTEN_SOCKETS_MAX];
	unsigned n, next; /* `next` is asked first, so that a busy socket cannot starve the others */
	uint16_t port;
};

/* Listen on a TCP port. `host`: an address, or a name; looking up a name blocks. A name stands for
 * all its addresses, but for a loopback address only if this machine has none of the others. `port`
 * 0: any free port. Errors: -EHOSTUNREACH (unknown host name), -errno. */
[[nodiscard]] int listen_open(struct listen_sockets *s, const char *host, uint16_t port,
                              struct rfs_err *err);
/* Take `fd`, a socket that listens already. */
void listen_adopt(struct listen_sockets *s, int fd);
/* Returns a non-blocking socket. `peer` may be NULL. Errors: -EAGAIN, and the others of accept(2). */
[[nodiscard]] int listen_accept(struct listen_sockets *s, struct sockaddr_storage *peer);
bool listen_is_stranded(const struct listen_sockets *s); /* this machine has lost all the addresses */
void listen_close(struct listen_sockets *s);
/* Check that listen_open() would succeed now. */
[[nodiscard]] int listen_try(const char *host, uint16_t port, struct rfs_err *err);

/* Check that `host` is an address of this machine, or a name for one. Looking up a name blocks.
 * Errors: -EADDRNOTAVAIL, -EHOSTUNREACH (unknown host name). */
[[nodiscard]] int listen_probe(const char *host);
/* Like listen_probe(), but only check that a socket can be bound to `host`. With ip_nonlocal_bind, that holds for any
 * address, such as a floating one that another machine has now. */
[[nodiscard]] int listen_probe_bind(const char *host);
/* Whether `host` is a temporary IPv6 address of this machine, which the kernel will drop (RFC 8981). */
bool listen_is_temporary(const char *host);
/* Whether `host` is an IPv6 address of this machine whose preferred lifetime is over (RFC 4862). */
bool listen_is_deprecated(const char *host);
/* The host, "0.0.0.0" or "::", with which a server gets the connections that others open to `host`. */
const char *listen_any_host_for(const char *host);
bool listen_is_numeric(const char *host); /* an address, and not a name */
/* Whether `host` has only loopback addresses. Looking up a name blocks. */
bool listen_is_loopback(const char *host);
/* Refuse a host name that has only loopback addresses, as Debian's /etc/hosts gives to the name of
 * the machine. "localhost" and numeric addresses are accepted. Error: RFS_ECONFIG. */
[[nodiscard]] int listen_check_name(const char *host, struct rfs_err *err);

/* Create a non-blocking Unix socket `name` in `dir`, to which only this user and root can connect.
 * It replaces an existing file. The path may be longer than sockaddr_un allows. Returns the socket
 * or -errno. */
[[nodiscard]] int listen_in_directory(const char *dir, const char *name);

#endif
