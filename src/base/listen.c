/* Creates sockets that accept connections. */
#include "listen.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 1024

static int look_up(const char *host, uint16_t port, int flags, struct addrinfo **found)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
	                               .ai_flags = AI_PASSIVE | AI_NUMERICSERV | flags};
	char service[8];

	(void)snprintf(service, sizeof(service), "%u", (unsigned)port);
	return getaddrinfo(host, service, &hints, found);
}

static bool is_loopback(const struct addrinfo *a)
{
	if (a->ai_family == AF_INET6)
		return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)a->ai_addr)->sin6_addr);
	return ntohl(((const struct sockaddr_in *)a->ai_addr)->sin_addr.s_addr) >>
	               IN_CLASSA_NSHIFT ==
	       IN_LOOPBACKNET;
}

/* ---- checking a host ---- */

bool listen_lacks_address(const struct sockaddr *address, socklen_t size)
{
	int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	bool lacks;

	if (fd < 0)
		return errno == EAFNOSUPPORT;
	lacks = bind(fd, address, size) != 0 && errno == EADDRNOTAVAIL;
	(void)close(fd);
	return lacks;
}

int listen_probe(const char *host)
{
	struct addrinfo *found;
	bool lacks = true;

	if (look_up(host, 0, 0, &found) != 0)
		return -EHOSTUNREACH;
	for (const struct addrinfo *a = found; a != NULL && lacks; a = a->ai_next)
		lacks = listen_lacks_address(a->ai_addr, a->ai_addrlen);
	freeaddrinfo(found);
	return lacks ? -EADDRNOTAVAIL : 0;
}

bool listen_is_numeric(const char *host)
{
	struct addrinfo *found;

	if (look_up(host, 0, AI_NUMERICHOST, &found) != 0)
		return false;
	freeaddrinfo(found);
	return true;
}

bool listen_is_loopback(const char *host)
{
	struct addrinfo *found;
	bool only = true;

	if (look_up(host, 0, 0, &found) != 0)
		return false;
	for (const struct addrinfo *a = found; a != NULL; a = a->ai_next)
		only = only && is_loopback(a);
	freeaddrinfo(found);
	return only;
}

int listen_check_name(const char *host, struct rfs_err *err)
{
	if (strcasestr(host, "localhost") != NULL || listen_is_numeric(host) ||
	    !listen_is_loopback(host))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "on this host, the name %s means only a loopback address such as "
	                   "127.0.1.1, which other hosts cannot reach. Use the host's network "
	                   "address, or correct the name in /etc/hosts",
	                   host);
}

/* ---- listening ---- */

static int listen_at(const struct sockaddr *at, socklen_t size)
{
	int one = 1, rc, fd = socket(at->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	/* On Linux, bind() creates the file of a Unix socket with the mode of the socket. */
	rc = at->sa_family == AF_UNIX ? fchmod(fd, 0600)
	                              : setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	if (rc == 0 && bind(fd, at, size) == 0 && listen(fd, BACKLOG) == 0)
		return fd;
	rc = -errno;
	(void)close(fd);
	return rc;
}

int listen_on(const char *host, uint16_t port, struct rfs_err *err)
{
	struct addrinfo *found;
	int rc = look_up(host, port, 0, &found), fd = -EADDRNOTAVAIL;

	if (rc != 0)
		return rfs_err_set(err, -EHOSTUNREACH, "cannot look up the host name: %s",
		                   gai_strerror(rc));
	for (const struct addrinfo *a = found; a != NULL && fd < 0; a = a->ai_next)
		if (!is_loopback(a))
			fd = listen_at(a->ai_addr, a->ai_addrlen);
	for (const struct addrinfo *a = found; a != NULL && fd < 0 && fd != -EADDRINUSE;
	     a = a->ai_next)
		if (is_loopback(a))
			fd = listen_at(a->ai_addr, a->ai_addrlen);
	freeaddrinfo(found);
	return fd >= 0 ? fd : rfs_err_set(err, fd, "%s", rfs_strerror(fd));
}

int listen_in_directory(const char *dir, const char *name)
{
	struct sockaddr_un at = {.sun_family = AF_UNIX};
	const size_t size = sizeof(at.sun_path);
	int fd = -ENAMETOOLONG, dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (dir_fd < 0)
		return -errno;
	if ((size_t)snprintf(at.sun_path, size, "%s/%s", dir, name) < size ||
	    (size_t)snprintf(at.sun_path, size, "/proc/self/fd/%d/%s", dir_fd, name) < size) {
		(void)unlink(at.sun_path);
		fd = listen_at((const struct sockaddr *)&at, sizeof(at));
	}
	(void)close(dir_fd);
	return fd;
}
