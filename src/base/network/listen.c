/* Creates sockets that accept connections. */
#include "listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_addr.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include "../files.h"
#include "local_address.h"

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

/* Whether no socket can be bound to `address`, whose port is 0, because this machine lacks it. */
static bool cannot_bind(const struct sockaddr *address, socklen_t size)
{
	SCOPED(files_close) int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return errno == EAFNOSUPPORT;
	return bind(fd, address, size) != 0 && errno == EADDRNOTAVAIL;
}

static bool lacks_address(const struct sockaddr *address, socklen_t size)
{
	return cannot_bind(address, size) || local_address_is_foreign(address);
}

static int probe_addresses(const char *host, bool (*is_missing)(const struct sockaddr *, socklen_t))
{
	struct addrinfo *found;
	bool lacks = true;

	if (look_up(host, 0, 0, &found) != 0)
		return -EHOSTUNREACH;
	for (const struct addrinfo *a = found; a != NULL && lacks; a = a->ai_next)
		lacks = is_missing(a->ai_addr, a->ai_addrlen);
	freeaddrinfo(found);
	return lacks ? -EADDRNOTAVAIL : 0;
}

int listen_probe(const char *host)
{
	return probe_addresses(host, lacks_address);
}

int listen_probe_bind(const char *host)
{
	return probe_addresses(host, cannot_bind);
}

/* Only /proc shows the flags of an address without netlink. A line has the address, three more
 * fields, and then the flags, all in hexadecimal. */
static bool has_ipv6_flag(const char *host, unsigned flag)
{
	char wanted[2 * sizeof(struct in6_addr) + 1], found[sizeof(wanted)], flags[16];
	bool has_flag = false;
	struct in6_addr address;
	FILE *f;

	if (inet_pton(AF_INET6, host, &address) != 1 ||
	    (f = fopen("/proc/net/if_inet6", "re")) == NULL)
		return false;
	for (size_t i = 0; i < sizeof(address); i++)
		(void)snprintf(&wanted[2 * i], 3, "%02x", address.s6_addr[i]);
	while (fscanf(f, "%32s %*s %*s %*s %15s %*s", found, flags) == 2)
		if (strcmp(found, wanted) == 0)
			has_flag = (strtoul(flags, NULL, 16) & flag) != 0;
	(void)fclose(f);
	return has_flag;
}

bool listen_is_temporary(const char *host)
{
	return has_ipv6_flag(host, IFA_F_TEMPORARY);
}

bool listen_is_deprecated(const char *host)
{
	return has_ipv6_flag(host, IFA_F_DEPRECATED);
}

/* A name may have addresses of both families, and a socket at "::" accepts both. */
const char *listen_any_host_for(const char *host)
{
	struct in_addr ipv4;

	return inet_pton(AF_INET, host, &ipv4) != 1 && listen_probe("::1") == 0 ? "::" : "0.0.0.0";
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

static in_port_t *port_in(struct sockaddr *a)
{
	return a->sa_family == AF_INET6 ? &((struct sockaddr_in6 *)a)->sin6_port
	                                : &((struct sockaddr_in *)a)->sin_port;
}

/* Let a socket at "::" accept IPv4 too, even if the host sets bindv6only. The host's setting counts only if another
 * program has the port for IPv4. */
static int bind_both_families(int fd, const struct sockaddr *at, socklen_t size)
{
	int only = 0;

	if (at->sa_family == AF_INET6)
		(void)getsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only, &(socklen_t){sizeof(only)});
	if (only != 0) {
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
		if (bind(fd, at, size) == 0)
			return 0;
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only, sizeof(only));
	}
	return bind(fd, at, size);
}

/* `may_be_missing`: succeed even if this machine does not have the address yet. */
static int listen_at(const struct sockaddr *at, socklen_t size, bool may_be_missing)
{
	int one = 1, rc, fd = socket(at->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	if (may_be_missing)
		(void)setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &one, sizeof(one));
	/* On Linux, bind() creates the file of a Unix socket with the mode of the socket. */
	rc = at->sa_family == AF_UNIX ? fchmod(fd, 0600)
	                              : setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	if (rc == 0 && bind_both_families(fd, at, size) == 0 && listen(fd, BACKLOG) == 0)
		return fd;
	rc = -errno;
	(void)close(fd);
	return rc;
}

/* Listen on the first address that works. Returns it, or NULL and the error in *fd. */
static const struct addrinfo *listen_at_first(const struct addrinfo *found, int *fd)
{
	*fd = -EADDRNOTAVAIL;
	for (const struct addrinfo *a = found; a != NULL; a = a->ai_next) {
		const int rc = is_loopback(a) ? *fd : listen_at(a->ai_addr, a->ai_addrlen, false);

		if (rc >= 0 || *fd != -EADDRINUSE) /* a busy port explains more than a missing address */
			*fd = rc;
		if (rc >= 0)
			return a;
	}
	for (const struct addrinfo *a = found; a != NULL && *fd != -EADDRINUSE; a = a->ai_next)
		if (is_loopback(a) && (*fd = listen_at(a->ai_addr, a->ai_addrlen, false)) >= 0)
			return a;
	return NULL;
}

/* An address that is missing now may come later: at boot, IPv6 often takes longer than IPv4. */
static void listen_at_others(struct listen_sockets *s, const struct addrinfo *found,
                             const struct addrinfo *first)
{
	for (const struct addrinfo *a = found; a != NULL && s->n < LISTEN_SOCKETS_MAX;
	     a = a->ai_next) {
		if (a == first || is_loopback(a))
			continue;
		*port_in(a->ai_addr) = htons(s->port);
		s->fds[s->n] = listen_at(a->ai_addr, a->ai_addrlen, true);
		s->n += s->fds[s->n] >= 0;
	}
}

static int poll_together(struct listen_sockets *s)
{
	const int fd = epoll_create1(EPOLL_CLOEXEC);

	if (fd < 0)
		return -errno;
	s->poll_fd = fd;
	for (unsigned i = 0; i < s->n; i++)
		if (epoll_ctl(fd, EPOLL_CTL_ADD, s->fds[i], &(struct epoll_event){.events = EPOLLIN}) != 0)
			return -errno;
	return 0;
}

void listen_adopt(struct listen_sockets *s, int fd)
{
	struct sockaddr_storage at = {0};

	*s = (struct listen_sockets){.poll_fd = fd, .fds = {fd}, .n = 1};
	if (getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}) == 0 &&
	    at.ss_family != AF_UNIX)
		s->port = ntohs(*port_in((struct sockaddr *)&at));
}

int listen_open(struct listen_sockets *s, const char *host, uint16_t port, struct rfs_err *err)
{
	const struct addrinfo *first;
	struct addrinfo *found;
	int rc = look_up(host, port, 0, &found);

	if (rc != 0)
		return rfs_err_set(err, -EHOSTUNREACH, "cannot look up the host name: %s",
		                   gai_strerror(rc));
	first = listen_at_first(found, &rc);
	if (first != NULL) {
		listen_adopt(s, rc);
		listen_at_others(s, found, first);
		if ((rc = s->n > 1 ? poll_together(s) : 0) != 0)
			listen_close(s);
	}
	freeaddrinfo(found);
	return rc == 0 ? 0 : rfs_err_set(err, rc, "%s", rfs_strerror(rc));
}

int listen_accept(struct listen_sockets *s, struct sockaddr_storage *peer)
{
	for (unsigned i = 0; i < s->n; i++) {
		socklen_t size = sizeof(*peer);
		const int fd = accept4(s->fds[s->next], (struct sockaddr *)peer,
		                       peer != NULL ? &size : NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

		s->next = (s->next + 1) % s->n;
		if (fd >= 0 || errno != EAGAIN)
			return fd >= 0 ? fd : -errno;
	}
	return -EAGAIN;
}

bool listen_is_stranded(const struct listen_sockets *s)
{
	for (unsigned i = 0; i < s->n; i++) {
		struct sockaddr_storage at = {0};
		socklen_t size = sizeof(at);

		if (getsockname(s->fds[i], (struct sockaddr *)&at, &size) != 0)
			return false;
		*port_in((struct sockaddr *)&at) = 0;
		if (!lacks_address((struct sockaddr *)&at, size))
			return false;
	}
	return true;
}

void listen_close(struct listen_sockets *s)
{
	if (s->poll_fd != s->fds[0])
		(void)close(s->poll_fd);
	while (s->n > 0)
		(void)close(s->fds[--s->n]);
}

int listen_try(const char *host, uint16_t port, struct rfs_err *err)
{
	struct listen_sockets s = {0};
	const int rc = listen_open(&s, host, port, err);

	if (rc == 0)
		listen_close(&s);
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
	    (size_t)snprintf(at.sun_path, size, "/proc/self/fd/%d/%s", dir_fd, name) < size) {
		(void)unlink(at.sun_path);
		fd = listen_at((const struct sockaddr *)&at, sizeof(at), false);
	}
	(void)close(dir_fd);
	return fd;
}
