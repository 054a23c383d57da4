/* Looks for an IP address in the kernel's routes and interfaces (rtnetlink(7)). */
#include "local_address.h"

#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>
#include "../files.h"

struct ip_address {
	unsigned char family, size;
	unsigned char bytes[sizeof(struct in6_addr)];
};

/* Extract the IP address from `a`. An IPv4-mapped IPv6 address is converted to IPv4. The size of the result is 0 if `a`
 * is not an IP address. */
static struct ip_address ip_address_of(const struct sockaddr *a)
{
	struct ip_address ip = {AF_INET, sizeof(struct in_addr), {0}};
	const struct in6_addr *v6;

	if (a == NULL || (a->sa_family != AF_INET && a->sa_family != AF_INET6))
		return (struct ip_address){0};
	if (a->sa_family == AF_INET) {
		memcpy(ip.bytes, &((const struct sockaddr_in *)a)->sin_addr, ip.size);
		return ip;
	}
	v6 = &((const struct sockaddr_in6 *)a)->sin6_addr;
	if (!IN6_IS_ADDR_V4MAPPED(v6))
		ip = (struct ip_address){AF_INET6, sizeof(*v6), {0}};
	memcpy(ip.bytes, v6->s6_addr + sizeof(*v6) - ip.size, ip.size);
	return ip;
}

/* Whether the kernel routes `ip` to this machine itself. That is possible even if no interface has the address, for
 * example after `ip route add local PREFIX dev lo`. */
static bool has_local_route(const struct ip_address *ip)
{
	struct {
		struct nlmsghdr header;
		struct rtmsg route;
		struct rtattr destination;
		unsigned char bytes[sizeof(ip->bytes)];
	} m = {.header = {.nlmsg_len = (uint32_t)(sizeof(m) - sizeof(m.bytes) + ip->size),
	                  .nlmsg_type = RTM_GETROUTE,
	                  .nlmsg_flags = NLM_F_REQUEST},
	       .route = {.rtm_family = ip->family, .rtm_dst_len = (unsigned char)(8 * ip->size)},
	       .destination = {.rta_len = (uint16_t)RTA_LENGTH(ip->size), .rta_type = RTA_DST}};
	SCOPED(files_close)
	const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);

	if (fd < 0)
		return false;
	memcpy(m.bytes, ip->bytes, ip->size);
	/* The kernel queues its reply before send() returns, so recv() need not wait. Only the reply's headers are
	 * needed. */
	return send(fd, &m, m.header.nlmsg_len, 0) > 0 &&
	       recv(fd, &m, sizeof(m), 0) >= (ssize_t)NLMSG_LENGTH(sizeof(m.route)) &&
	       m.header.nlmsg_type == RTM_NEWROUTE && m.route.rtm_type == RTN_LOCAL;
}

/* Returns true if no network interface has the address `ip`. This check is needed in addition to has_local_route(),
 * which can miss an interface's address because it does not query all routing tables, such as those of a VRF. */
static bool is_on_no_interface(const struct ip_address *ip)
{
	struct ifaddrs *interfaces;
	bool is_found = false;

	if (getifaddrs(&interfaces) != 0)
		return false;
	for (const struct ifaddrs *i = interfaces; i != NULL && !is_found; i = i->ifa_next) {
		const struct ip_address own = ip_address_of(i->ifa_addr);

		is_found = own.size == ip->size && memcmp(own.bytes, ip->bytes, ip->size) == 0;
	}
	freeifaddrs(interfaces);
	return !is_found;
}

bool local_address_is_foreign(const struct sockaddr *address)
{
	const struct ip_address ip = ip_address_of(address), any = {0};

	if (memcmp(ip.bytes, any.bytes, ip.size) == 0 ||
	    (ip.family == AF_INET && ip.bytes[0] == IN_LOOPBACKNET))
		return false;
	return !has_local_route(&ip) && is_on_no_interface(&ip);
}
