/* Finds out whether a host name or an address means this machine. */
#include "local_host.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <string.h>

/* Convert an IP address to text, such as "10.0.0.1". Any other address becomes "". */
static void format_ip(const struct sockaddr *a, char text[NI_MAXHOST])
{
	socklen_t size = a != NULL && a->sa_family == AF_INET ? sizeof(struct sockaddr_in)
	                                                      : sizeof(struct sockaddr_in6);

	if (a == NULL || getnameinfo(a, size, text, NI_MAXHOST, NULL, 0, NI_NUMERICHOST) != 0)
		text[0] = '\0';
}

static bool is_here(const struct sockaddr *a, const struct ifaddrs *interfaces)
{
	char wanted[NI_MAXHOST], own[NI_MAXHOST];
	bool found;

	format_ip(a, wanted);
	found = strncmp(wanted, "127.", 4) == 0 || strcmp(wanted, "::1") == 0;
	for (const struct ifaddrs *i = interfaces; i != NULL && !found; i = i->ifa_next) {
		format_ip(i->ifa_addr, own);
		found = own[0] != '\0' && strcmp(own, wanted) == 0;
	}
	return found;
}

bool local_host_is(const char *host, struct rfs_err *err)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *addresses = NULL;
	struct ifaddrs *interfaces = NULL;
	bool here = false;
	int rc = getaddrinfo(host, NULL, &hints, &addresses);

	if (rc != 0) {
		(void)rfs_err_set(err, -EHOSTUNREACH, "%s", gai_strerror(rc));
		return false;
	}
	(void)getifaddrs(&interfaces);
	for (const struct addrinfo *a = addresses; a != NULL && !here; a = a->ai_next)
		here = is_here(a->ai_addr, interfaces);
	freeifaddrs(interfaces);
	freeaddrinfo(addresses);
	return here;
}
