/* Creates sockets that accept connections. */
#include "listen.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG 1024

static int listen_on_address(const struct addrinfo *at)
{
	int one = 1, rc, fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) == 0 &&
	    bind(fd, at->ai_addr, at->ai_addrlen) == 0 && listen(fd, BACKLOG) == 0)
		return fd;
	rc = -errno;
	(void)close(fd);
	return rc;
}

int listen_on(const char *host, uint16_t port, struct rfs_err *err)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
	                               .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
	struct addrinfo *found;
	char service[8];
	int rc, fd = -EADDRNOTAVAIL;

	(void)snprintf(service, sizeof(service), "%u", (unsigned)port);
	rc = getaddrinfo(host, service, &hints, &found);
	if (rc != 0)
		return rfs_err_set(err, -EHOSTUNREACH, "cannot look up the host name: %s",
		                   gai_strerror(rc));
	for (const struct addrinfo *a = found; a != NULL && fd < 0; a = a->ai_next)
		fd = listen_on_address(a);
	freeaddrinfo(found);
	return fd >= 0 ? fd : rfs_err_set(err, fd, "%s", rfs_strerror(fd));
}

static int listen_on_path(const struct sockaddr_un *at)
{
	int rc, fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	(void)unlink(at->sun_path);
	/* On Linux, bind() creates the file with the mode of the socket. */
	if (fchmod(fd, 0600) == 0 && bind(fd, (const struct sockaddr *)at, sizeof(*at)) == 0 &&
	    listen(fd, BACKLOG) == 0)
		return fd;
	rc = -errno;
	(void)close(fd);
	return rc;
}

int listen_in_directory(const char *dir, const char *name)
{
	struct sockaddr_un at = {.sun_family = AF_UNIX};
	const size_t size = sizeof(at.sun_path);
	int fd = -ENAMETOOLONG, dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (dir_fd < 0)
		return -errno;
	if ((size_t)snprintf(at.sun_path, size, "%s/%s", dir, name) < size ||
	    (size_t)snprintf(at.sun_path, size, "/proc/self/fd/%d/%s", dir_fd, name) < size)
		fd = listen_on_path(&at);
	(void)close(dir_fd);
	return fd;
}
