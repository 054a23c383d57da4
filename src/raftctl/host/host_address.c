/* Chooses and checks the address at which other hosts reach the node of this host. */
#include "host_address.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>
#include "../../base/listen.h"
#include "host_clone.h"

/* Addresses for documentation (RFC 5737, RFC 3849). Only a default route leads to them. */
#define FAR_IPV4 "203.0.113.1"
#define FAR_IPV6 "2001:db8:ffff::1"

#define HOST_ADDRESS_MAX 128u /* what a configuration in the log can store */

/* A node with another port than the default may share its host with other nodes. So its API does
 * not get the default port either, but one at this distance from the node's port. */
#define API_PORT_DISTANCE 100u

int host_parse_node(const char *text, uint16_t default_port, struct config_node *node,
                    struct rfs_err *err)
{
	bool is_bare_ipv6 = text[0] != '[' && strchr(text, ':') != strrchr(text, ':');
	char with_port[CTL_ADDRESS_BYTES];

	(void)snprintf(with_port, sizeof(with_port), is_bare_ipv6 ? "[%s]:%u" : "%s:%u", text,
	               default_port);
	if ((!is_bare_ipv6 && config_parse_endpoint(text, node->host, &node->port) == 0) ||
	    config_parse_endpoint(with_port, node->host, &node->port) == 0)
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "'%s' is no address to which a host can connect. Examples: "
	                   "10.0.0.1, 10.0.0.1:7001, [fd00::1]:7001",
	                   text);
}

int host_parse_address(const char *text, char address[CTL_ADDRESS_BYTES], struct rfs_err *err)
{
	struct config_node node;

	if (host_parse_node(text, HOST_DEFAULT_PORT, &node, err) != 0)
		return err->code;
	config_format_endpoint(node.host, node.port, address, CTL_ADDRESS_BYTES);
	return 0;
}

/* Returns false for a link-local address, whose text is only valid on this host. */
static bool format_address(const struct sockaddr *a, char address[CTL_ADDRESS_BYTES])
{
	socklen_t size =
	        a->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
	char ip[NI_MAXHOST];

	if (getnameinfo(a, size, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST) != 0 ||
	    strchr(ip, '%') != NULL)
		return false;
	config_format_endpoint(ip, HOST_DEFAULT_PORT, address, CTL_ADDRESS_BYTES);
	return true;
}

/* Find the source address of the route to `host`. Connecting a UDP socket sends no packet. */
static bool find_source_address(const char *host, char address[CTL_ADDRESS_BYTES])
{
	const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *targets;
	bool found = false;

	if (getaddrinfo(host, "9", &hints, &targets) != 0)
		return false;
	for (const struct addrinfo *a = targets; a != NULL && !found; a = a->ai_next) {
		struct sockaddr_storage source = {0};
		socklen_t size = sizeof(source);
		int fd = socket(a->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

		if (fd < 0)
			continue;
		found = connect(fd, a->ai_addr, a->ai_addrlen) == 0 &&
		        getsockname(fd, (struct sockaddr *)&source, &size) == 0 &&
		        format_address((struct sockaddr *)&source, address);
		(void)close(fd);
	}
	freeaddrinfo(targets);
	return found;
}

/* Count this host's addresses of one family, without loopback. `address` returns the last one. */
static unsigned count_addresses(int family, char address[CTL_ADDRESS_BYTES])
{
	struct ifaddrs *interfaces;
	unsigned n = 0;

	if (getifaddrs(&interfaces) != 0)
		return 0;
	for (const struct ifaddrs *i = interfaces; i != NULL; i = i->ifa_next)
		if (i->ifa_addr != NULL && i->ifa_addr->sa_family == family &&
		    (i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP &&
		    format_address(i->ifa_addr, address))
			n++;
	freeifaddrs(interfaces);
	return n;
}

int host_choose_address(const char *contact, char address[CTL_ADDRESS_BYTES], struct rfs_err *err)
{
	struct config_node node;
	unsigned n;

	/* The route to the cluster comes first, because the cluster may use a private network. */
	if (contact != NULL && config_parse_endpoint(contact, node.host, &node.port) == 0 &&
	    find_source_address(node.host, address))
		return 0;
	if (find_source_address(FAR_IPV4, address) || find_source_address(FAR_IPV6, address))
		return 0;
	n = count_addresses(AF_INET, address);
	if (n == 0)
		n = count_addresses(AF_INET6, address);
	if (n == 1)
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "this host has no default route, and %s. Name the address of the node "
	                   "with --listen ADDRESS",
	                   n == 0 ? "no network address" : "several network addresses");
}

int host_check_name(const char *address, struct rfs_err *err)
{
	struct config_node node = {0};

	if (strlen(address) > HOST_ADDRESS_MAX)
		return rfs_err_set(err, RFS_ECONFIG, "--listen: the address has more than %u bytes",
		                   HOST_ADDRESS_MAX);
	(void)config_parse_endpoint(address, node.host, &node.port);
	return listen_check_name(node.host, err) == 0 ? 0 : rfs_err_prefix(err, "--listen");
}

int host_try_port(const char *host, uint16_t port, struct rfs_err *err)
{
	const int fd = listen_on(host, port, err);

	return fd >= 0 ? close(fd) : fd;
}

int host_check_address(const char *address, struct rfs_err *err)
{
	struct config_node node = {0};
	struct rfs_err why = {0};
	int rc;

	if (host_check_name(address, err) != 0)
		return err->code;
	(void)config_parse_endpoint(address, node.host, &node.port);
	rc = host_try_port(node.host, node.port, &why);
	if (rc != 0)
		return rfs_err_set(err, rc,
		                   "cannot listen on %s: %s. Choose another address with --listen "
		                   "ADDRESS:PORT",
		                   address,
		                   rc == -EADDRNOTAVAIL ? "this host does not have that address"
		                                        : why.msg);
	return 0;
}

int host_check_unmoved(const struct host *h, struct rfs_err *err)
{
	struct config_node node = {0};

	if (host_has_node(h) && host_check_not_clone(h, err) != 0)
		return err->code;
	if (config_parse_endpoint(h->address, node.host, &node.port) != 0 ||
	    listen_probe(node.host) == 0)
		return 0;
	return rfs_err_set(
	        err, -EADDRNOTAVAIL,
	        "nothing was changed, because this host does not have the node's address "
	        "%s. The node's data is not affected. If the address has changed, type: "
	        "raftctl move",
	        node.host);
}

static bool is_free_for_api(const struct config_node *node, uint64_t port)
{
	return port != node->port && port <= UINT16_MAX &&
	       host_try_port(node->host, (uint16_t)port, NULL) == 0;
}

int host_choose_api_port(struct host *h, struct rfs_err *err)
{
	const char *given = host_option(h, "api-port");
	struct config_node node = {0};
	uint64_t port;

	(void)config_parse_endpoint(h->address, node.host, &node.port);
	if (given == NULL) {
		port = node.port == HOST_DEFAULT_PORT ? HOST_DEFAULT_API_PORT
		                                      : node.port + API_PORT_DISTANCE;
		while (port < UINT16_MAX && !is_free_for_api(&node, port))
			port++;
	} else if (!text_to_number(given, &port) || port > UINT16_MAX) {
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--api-port %s: must be a number from 0 to 65535", given);
	}
	if (port != 0 && !is_free_for_api(&node, port))
		return rfs_err_set(err, -EADDRINUSE,
		                   "cannot serve etcd's API on %s port %u. Choose another port "
		                   "with --api-port PORT",
		                   node.host, (unsigned)port);
	h->api_port = (uint16_t)port;
	return 0;
}
