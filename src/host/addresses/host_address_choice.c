/* Chooses an IP address for this host's node. Of the addresses of this host, it takes the one that other hosts can most
 * likely reach. */
#include "host_address.h"

#include <fnmatch.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <linux/in6.h> /* must follow netinet/in.h */
#include <string.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/network/listen.h"

/* To find the source address of the default route, this file asks the kernel for the route to these addresses. They are
 * reserved for documentation (RFC 5737, RFC 3849), so no other route should match them. */
#define FAR_IPV4 "203.0.113.1"
#define FAR_IPV6 "2001:db8:ffff::1"

/* How suitable an address is for a node, from worst to best. */
enum address_rank { RANK_NONE, RANK_FOR_GUESTS, RANK_DEPRECATED, RANK_IPV6, RANK_IPV4 };

struct address_choice {
	enum address_rank rank; /* the best rank found so far */
	unsigned n;             /* the number of addresses with that rank */
	char ip[NI_MAXHOST];    /* the first address with that rank */
};

/* Format the address `a` as text. Returns false if a node cannot use the address: it is not an IP address, it is
 * link-local (its %scope suffix is only valid on this host), or it is a temporary IPv6 privacy address. */
static bool format_ip(const struct sockaddr *a, char ip[NI_MAXHOST])
{
	if (a == NULL || (a->sa_family != AF_INET && a->sa_family != AF_INET6))
		return false;
	return getnameinfo(a,
	                   a->sa_family == AF_INET ? sizeof(struct sockaddr_in)
	                                           : sizeof(struct sockaddr_in6),
	                   ip, NI_MAXHOST, NULL, 0, NI_NUMERICHOST) == 0 &&
	       strchr(ip, '%') == NULL && !listen_is_temporary(ip);
}

/* Find the local source address that the kernel would use to reach `host`. This connects a UDP socket, which does not
 * send any packet. */
static bool find_source_address(const char *host, char ip[NI_MAXHOST])
{
	const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *targets;
	bool found = false;

	if (getaddrinfo(host, "9", &hints, &targets) != 0)
		return false;
	for (const struct addrinfo *a = targets; a != NULL && !found; a = a->ai_next) {
		struct sockaddr_storage source = {0};
		socklen_t size = sizeof(source);
		SCOPED(files_close) int fd = socket(a->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

		if (fd < 0)
			continue;
		/* Prefer a stable address to a temporary one (RFC 5014). */
		if (a->ai_family == AF_INET6)
			(void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES,
			                 &(int){IPV6_PREFER_SRC_PUBLIC}, sizeof(int));
		found = connect(fd, a->ai_addr, a->ai_addrlen) == 0 &&
		        getsockname(fd, (struct sockaddr *)&source, &size) == 0 &&
		        format_ip((struct sockaddr *)&source, ip);
	}
	freeaddrinfo(targets);
	return found;
}

/* Whether `interface` is the name of a network interface for local containers or virtual machines. Tools such as
 * Docker, Podman and libvirt create these interfaces. */
static bool is_for_guests(const char *interface)
{
	static const char *const patterns[] = {"docker*", "br-????????????", "podman*", "cni*",
	                                       "virbr*",  "lx[cd]br*",       "incusbr*"};

	for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++)
		if (fnmatch(patterns[i], interface, 0) == 0)
			return true;
	return false;
}

static enum address_rank rank_address(const char *ip, const struct ifaddrs *interfaces)
{
	char own[NI_MAXHOST];

	for (const struct ifaddrs *i = interfaces; i != NULL; i = i->ifa_next)
		if (is_for_guests(i->ifa_name) && format_ip(i->ifa_addr, own) &&
		    strcmp(own, ip) == 0)
			return RANK_FOR_GUESTS;
	if (strchr(ip, ':') == NULL)
		return RANK_IPV4;
	return listen_is_deprecated(ip) ? RANK_DEPRECATED : RANK_IPV6;
}

static void consider_address(struct address_choice *c, const char *ip,
                             const struct ifaddrs *interfaces)
{
	const enum address_rank rank = rank_address(ip, interfaces);

	if (rank > c->rank) {
		*c = (struct address_choice){.rank = rank};
		(void)snprintf(c->ip, sizeof(c->ip), "%s", ip);
	}
	c->n += rank == c->rank;
}

static bool choose_by_default_routes(struct address_choice *c, const struct ifaddrs *interfaces)
{
	char ip[NI_MAXHOST];

	if (find_source_address(FAR_IPV4, ip))
		consider_address(c, ip, interfaces);
	if (find_source_address(FAR_IPV6, ip))
		consider_address(c, ip, interfaces);
	return c->n > 0;
}

static bool choose_by_interfaces(struct address_choice *c, const struct ifaddrs *interfaces)
{
	char ip[NI_MAXHOST];

	for (const struct ifaddrs *i = interfaces; i != NULL; i = i->ifa_next)
		if ((i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP &&
		    format_ip(i->ifa_addr, ip))
			consider_address(c, ip, interfaces);
	return c->n == 1;
}

int host_choose_address(const char *contact, char address[CONNECTION_ADDRESS_BYTES],
                        struct rfs_err *err)
{
	struct ifaddrs *interfaces = NULL;
	struct address_choice c = {0};
	struct config_node node;
	bool is_chosen;

	(void)getifaddrs(&interfaces);
	/* `contact` is the address of a node that is already in the cluster, or NULL. Prefer the local address from
	 * which this host reaches that node, because the cluster may use a private network instead of the default
	 * route. */
	is_chosen =
	        (contact != NULL && config_parse_endpoint(contact, node.host, &node.port) == 0 &&
	         find_source_address(node.host, c.ip)) ||
	        choose_by_default_routes(&c, interfaces) || choose_by_interfaces(&c, interfaces);
	freeifaddrs(interfaces);
	if (!is_chosen)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "cannot choose an address for the node, because this host has %s and no "
		        "default route. Specify the node's address with --listen ADDRESS",
		        c.n == 0 ? "no network address" : "several network addresses");
	config_format_endpoint(c.ip, HOST_DEFAULT_PORT, address, CONNECTION_ADDRESS_BYTES);
	return 0;
}
