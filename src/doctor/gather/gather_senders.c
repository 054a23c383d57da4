/* Asks the kernel (sock_diag(7)) whether this host's node still receives data from a node that this host cannot reach.
 * If it does, the other node is running, and only this host's outgoing connections fail. */
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include "../../base/files.h"
#include "../../base/process/probe.h"
#include "gather.h"

/* A TCP connection stays open for a while after the other host has lost power. So it counts only if data has arrived
 * within this time. */
#define RECENT_MS  1000u
#define CONNECT_US 100000

static bool has_recent_data(const struct nlmsghdr *h)
{
	const struct rtattr *a =
	        (const struct rtattr *)((const struct inet_diag_msg *)NLMSG_DATA(h) + 1);
	size_t left = h->nlmsg_len - NLMSG_LENGTH(sizeof(struct inet_diag_msg));
	struct tcp_info info = {0};

	for (; left >= sizeof(*a) && a->rta_len >= sizeof(*a) && RTA_ALIGN(a->rta_len) <= left;
	     a = RTA_NEXT(a, left)) {
		if (a->rta_type != INET_DIAG_INFO)
			continue;
		memcpy(&info, RTA_DATA(a),
		       RTA_PAYLOAD(a) < sizeof(info) ? RTA_PAYLOAD(a) : sizeof(info));
		return info.tcpi_last_data_recv < RECENT_MS;
	}
	return false;
}

static bool is_connection_from(const struct inet_diag_msg *m, const struct sockaddr *from,
                               uint16_t port)
{
	if (ntohs(m->id.idiag_sport) != port)
		return false;
	if (from->sa_family == AF_INET)
		return memcmp(m->id.idiag_dst, &((const struct sockaddr_in *)from)->sin_addr, 4) ==
		       0;
	return memcmp(m->id.idiag_dst, &((const struct sockaddr_in6 *)from)->sin6_addr, 16) == 0;
}

static bool receives_from(const struct sockaddr *from, uint16_t port)
{
	const struct {
		struct nlmsghdr head;
		struct inet_diag_req_v2 body;
	} ask = {{.nlmsg_len = sizeof(ask),
	          .nlmsg_type = SOCK_DIAG_BY_FAMILY,
	          .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
	         {.sdiag_family = (uint8_t)from->sa_family,
	          .sdiag_protocol = IPPROTO_TCP,
	          .idiag_ext = 1 << (INET_DIAG_INFO - 1),
	          .idiag_states = 1 << TCP_ESTABLISHED}};
	struct nlmsghdr answer[2048];
	SCOPED(files_close)
	int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	bool has_ended = fd < 0 || send(fd, &ask, sizeof(ask), 0) < 0, found = false;

	while (!has_ended) {
		ssize_t n = recv(fd, answer, sizeof(answer), 0);

		has_ended = n <= 0;
		for (const struct nlmsghdr *h = answer; !has_ended && NLMSG_OK(h, n);
		     h = NLMSG_NEXT(h, n)) {
			has_ended = h->nlmsg_type != SOCK_DIAG_BY_FAMILY;
			found |= !has_ended && is_connection_from(NLMSG_DATA(h), from, port) &&
			         has_recent_data(h);
		}
	}
	return found;
}

/* Whether a TCP connection to `a` can be opened. That tests only the network, because the other host's kernel accepts
 * the connection even if its node is too busy to respond. */
static bool can_connect(const struct addrinfo *a)
{
	const struct timeval limit = {.tv_usec = CONNECT_US};
	SCOPED(files_close) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

	return fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
	       connect(fd, a->ai_addr, a->ai_addrlen) == 0;
}

static int probe_senders(const void *facts, void *heard_node)
{
	const struct facts *f = facts;
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};

	for (const struct survey_node *n = f->survey->nodes; n < f->survey->nodes + f->survey->n;
	     n++) {
		struct addrinfo *list;
		char port[8];

		(void)snprintf(port, sizeof(port), "%u", n->at.port);
		if (n->reachable || n->hidden || strcmp(n->at.host, f->nodes[0].at.host) == 0 ||
		    getaddrinfo(n->at.host, port, &hints, &list) != 0)
			continue;
		for (const struct addrinfo *a = list; a != NULL; a = a->ai_next)
			if (receives_from(a->ai_addr, f->nodes[0].at.port) && !can_connect(a))
				*(raft_id *)heard_node = n->at.id;
		freeaddrinfo(list);
	}
	return 0;
}

/* This finds any data from the other node's host, so the sender may also be the mount there, while the node is stopped.
 * is_blocked_here() in diagnose_cluster.c detects that case: the node's port then gives ECONNREFUSED. */
void gather_senders(struct facts *f, uint64_t timeout_ms)
{
	if (f->survey != NULL && f->n_nodes == 1)
		(void)probe_run(f, &f->heard_node, sizeof(f->heard_node), timeout_ms,
		                probe_senders);
}
