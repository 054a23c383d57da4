/* Checks which local user is at the other end of a connection that does not use TLS. */
#include "owner.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../base/files.h"

/* One end of a connection. An IPv4-mapped IPv6 address is stored as an IPv4 address. */
struct end {
	int family;
	union {
		struct in_addr v4;
		struct in6_addr v6;
		uint32_t words[4];
	} address;
	in_port_t port; /* network byte order */
};

struct owner {
	uint32_t uid;
	/* Inode of the socket. 0: no process has the socket, because it is not accepted yet or is
	 * closed. Then `uid` is not valid. */
	uint64_t inode;
};

static int get_socket_end(int fd, int (*get_name)(int, struct sockaddr *, socklen_t *),
                          struct end *e)
{
	struct sockaddr_storage s = {0};
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)&s;
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)&s;
	socklen_t len = sizeof(s);

	memset(e, 0, sizeof(*e));
	if (get_name(fd, (struct sockaddr *)&s, &len) != 0)
		return -errno;
	e->family = s.ss_family;
	if (s.ss_family == AF_INET) {
		e->address.v4 = v4->sin_addr;
		e->port = v4->sin_port;
		return 0;
	}
	e->port = v6->sin6_port;
	if (!IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) {
		e->address.v6 = v6->sin6_addr;
		return 0;
	}
	e->family = AF_INET;
	memcpy(&e->address.v4, v6->sin6_addr.s6_addr + 12, sizeof(e->address.v4));
	return 0;
}

static bool is_loopback(const struct end *e)
{
	if (e->family == AF_INET)
		return ntohl(e->address.v4.s_addr) >> 24 == IN_LOOPBACKNET;
	return IN6_IS_ADDR_LOOPBACK(&e->address.v6);
}

/* ---- sock_diag(7) ---- */

/* Whether the kernel has ever answered a request for sock_diag. The kernel reports the same error
 * if it has no sock_diag and if the requested socket does not exist any more. */
static atomic_bool has_sock_diag;

/* Get the owner of the socket at the end `from` of a connection to `to`. Errors: -ENOENT (no such
 * socket, or the kernel has no sock_diag), -errno. */
static int query_sock_diag(const struct end *from, const struct end *to, struct owner *out)
{
	struct {
		struct nlmsghdr head;
		struct inet_diag_req_v2 body;
	} ask = {
	        .head = {.nlmsg_len = sizeof(ask),
	                 .nlmsg_type = SOCK_DIAG_BY_FAMILY,
	                 .nlmsg_flags = NLM_F_REQUEST},
	        .body = {.sdiag_family = (uint8_t)from->family,
	                 .sdiag_protocol = IPPROTO_TCP,
	                 .idiag_states = 1u << TCP_ESTABLISHED,
	                 .id = {.idiag_sport = from->port,
	                        .idiag_dport = to->port,
	                        .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}},
	};
	union {
		struct nlmsghdr head;
		char bytes[4096];
	} answer;
	const struct inet_diag_msg *m = NLMSG_DATA(&answer.head);
	SCOPED(files_close)
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
	ssize_t n;
	int rc = 0;

	if (fd < 0)
		return -errno;
	memcpy(ask.body.id.idiag_src, from->address.words, sizeof(ask.body.id.idiag_src));
	memcpy(ask.body.id.idiag_dst, to->address.words, sizeof(ask.body.id.idiag_dst));
	if (send(fd, &ask, sizeof(ask), 0) < 0 || (n = recv(fd, &answer, sizeof(answer), 0)) < 0)
		rc = -errno;
	else if (!NLMSG_OK(&answer.head, (size_t)n) ||
	         answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
	         answer.head.nlmsg_len < NLMSG_LENGTH(sizeof(*m)) ||
	         m->idiag_state != TCP_ESTABLISHED)
		rc = -ENOENT;
	else
		*out = (struct owner){m->idiag_uid, m->idiag_inode};
	if (rc == 0)
		has_sock_diag = true;
	return rc;
}

/* ---- /proc/net, for kernels and sandboxes without sock_diag ---- */

static void format_proc_address(const struct end *e, bool in_v6, char out[40])
{
	const uint32_t *w = e->address.words;

	if (e->family == AF_INET6)
		(void)snprintf(out, 40, "%08X%08X%08X%08X:%04X", w[0], w[1], w[2], w[3],
		               ntohs(e->port));
	else
		(void)snprintf(out, 40, "%s%08X:%04X", in_v6 ? "0000000000000000FFFF0000" : "",
		               w[0], ntohs(e->port));
}

static int search_table(const char *path, const struct end *from, const struct end *to,
                        struct owner *out)
{
	bool in_v6 = strcmp(path, "/proc/net/tcp6") == 0;
	char local[40], remote[40], wanted[96], line[512];
	const char *at;
	unsigned long long inode;
	FILE *f = fopen(path, "re");
	unsigned uid;
	int rc = -ENOENT;

	if (f == NULL)
		return -errno;
	format_proc_address(from, in_v6, local);
	format_proc_address(to, in_v6, remote);
	(void)snprintf(wanted, sizeof(wanted), ": %s %s %02X ", local, remote, TCP_ESTABLISHED);
	while (rc != 0 && fgets(line, sizeof(line), f) != NULL) {
		at = strstr(line, wanted);
		/* next columns of /proc/net/tcp: queues, timer, retransmits, uid, timeout, inode */
		if (at == NULL ||
		    /* NOLINTNEXTLINE(cert-err34-c): the kernel wrote this text */
		    sscanf(at + strlen(wanted), "%*s %*s %*s %u %*s %llu", &uid, &inode) != 2)
			continue;
		*out = (struct owner){uid, inode};
		rc = 0;
	}
	(void)fclose(f);
	return rc;
}

static int search_tables(const struct end *from, const struct end *to, struct owner *out)
{
	int rc = from->family == AF_INET ? search_table("/proc/net/tcp", from, to, out) : -ENOENT;

	return rc == 0 ? 0 : search_table("/proc/net/tcp6", from, to, out);
}

/* Searches /proc/net twice. The kernel reads the user and the inode of a socket at slightly
 * different times. If the socket is closed in between, a line could contain the socket's inode, but
 * user 0, as for every closed socket. */
static int query_proc_net(const struct end *from, const struct end *to, struct owner *out)
{
	struct owner again = {0};
	int rc = search_tables(from, to, out);

	if (rc == 0)
		rc = search_tables(from, to, &again);
	return rc != 0 || (again.uid == out->uid && again.inode == out->inode) ? rc : -ENOENT;
}

/* ---- check ---- */

/* Whether the connection still exists. If so, no other socket can have used the other end's address
 * and port in the meantime, so the kernel has reported the owner of the right socket. */
static bool is_established(int fd)
{
	struct tcp_info info = {0};
	socklen_t len = sizeof(info);

	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
	       info.tcpi_state == TCP_ESTABLISHED;
}

/* Whether several users can have this user id: in a user namespace, all users that the namespace
 * does not map have the same id. */
static bool uid_is_ambiguous(uint32_t uid)
{
	const char *overflow = "/proc/sys/kernel/overflowuid";
	unsigned first, outside, count;
	char text[64];

	if (uid !=
	    (files_read_start(overflow, text, sizeof(text)) > 0 ? strtoul(text, NULL, 10) : 65534))
		return false;
	(void)files_read_start("/proc/self/uid_map", text, sizeof(text));
	/* NOLINTNEXTLINE(cert-err34-c): the kernel wrote this text */
	return sscanf(text, "%u %u %u", &first, &outside, &count) != 3 || first != 0 ||
	       outside != 0 || count != UINT32_MAX; /* some users are not mapped */
}

/* The name of the user of this process. It is looked up only once, because the lookup may ask a
 * directory server, and a client must not be able to cause that repeatedly. */
static const char *get_own_user_name(void)
{
	static char name[64];
	char room[4096];
	struct passwd entry, *found = NULL;

	if (name[0] != '\0')
		return name;
	if (getpwuid_r(geteuid(), &entry, room, sizeof(room), &found) == 0 && found != NULL)
		(void)snprintf(name, sizeof(name), "%s", found->pw_name);
	else
		(void)snprintf(name, sizeof(name), "%u", (unsigned)geteuid());
	return name;
}

static int reject_user(uint32_t uid, bool accepted, struct rfs_err *err)
{
	const char *own = get_own_user_name();

	if (accepted)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "permission denied: this node belongs to user %s; without [tls] "
		                   "only %s%s may connect to it on this host",
		                   own, own, geteuid() != 0 ? " and root" : "");
	return rfs_err_set(
	        err, RFS_EIDENTITY,
	        "this server belongs to user %u, not to %s%s, so no request was sent to it. "
	        "Without [tls], a node on this host must belong to root, to the user who "
	        "connects, or to "
	        "the owner of the data directory that the cluster file names",
	        (unsigned)uid, own, geteuid() != 0 ? " or root" : "");
}

int owner_judge(int fd, uint32_t trusted, bool accepted, struct rfs_err *err)
{
	struct end here = {0}, there = {0};
	struct owner owner = {0};
	int rc = get_socket_end(fd, getsockname, &here);

	if (rc == 0)
		rc = get_socket_end(fd, getpeername, &there);
	if (rc == 0 && !is_loopback(&here) && !is_loopback(&there))
		return 0;
	if (rc == 0)
		rc = query_sock_diag(&there, &here, &owner);
	/* Reading /proc/net/tcp takes milliseconds. If the kernel has sock_diag, do not read it:
	 * otherwise many clients that have already disconnected could delay the others. */
	if (rc != 0 && !has_sock_diag)
		rc = query_proc_net(&there, &here, &owner);
	if (!is_established(fd))
		return rfs_err_set(
		        err, -ECONNRESET,
		        "the program at the other end closed the connection before its "
		        "user was checked; it may have waited too long for this process");
	if (rc != 0)
		return rfs_err_set(
		        err, RFS_EIDENTITY,
		        "cannot find out which user runs the program at the other end (%s). If "
		        "this system has neither sock_diag nor /proc/net/tcp, use [tls]",
		        rfs_strerror(rc));
	if (owner.inode == 0)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "no program at the other end has accepted the connection");
	if (uid_is_ambiguous(owner.uid) ||
	    (owner.uid != 0 && owner.uid != geteuid() && owner.uid != trusted))
		return reject_user(owner.uid, accepted, err);
	return 0;
}
