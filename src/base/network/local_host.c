/* Finds out whether a host name or an address means this machine. */
#include "local_host.h"

#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../clock.h"
#include "../mem.h"
#include "resolver.h"

#define POLL_US  1000u
#define GRACE_MS 250u /* how long to wait for other names when one means this machine */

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

/* Set *here if the lookup has found an address of this machine. Errors: as lookup_result(). */
static int check_lookup(const struct lookup *l, bool *here, struct rfs_err *err)
{
	struct ifaddrs *interfaces = NULL;
	struct host_addresses addresses;
	int rc = lookup_result(l, &addresses, err);

	if (rc != 0)
		return rc;
	(void)getifaddrs(&interfaces);
	for (size_t i = 0; i < addresses.n && !*here; i++)
		*here = is_here((const struct sockaddr *)&addresses.at[i], interfaces);
	freeifaddrs(interfaces);
	free(addresses.at);
	return 0;
}

void local_hosts_find(const char *const *hosts, size_t n, bool *here, struct rfs_err *err)
{
	struct lookup **lookups = mem_zalloc((n + 1) * sizeof(struct lookup *));
	uint64_t end_ms = clock_mono_ms() + LOOKUP_WAIT_MS;
	size_t pending = n;

	for (size_t i = 0; i < n; i++) {
		lookups[i] = lookup_begin(hosts[i]);
		here[i] = false;
	}
	while (pending > 0 && clock_mono_ms() < end_ms) {
		(void)usleep(POLL_US);
		for (size_t i = 0; i < n; i++) {
			if (lookups[i] == NULL ||
			    check_lookup(lookups[i], &here[i], err) == -EINPROGRESS)
				continue;
			lookup_end(lookups[i]);
			lookups[i] = NULL;
			pending--;
			if (here[i] && end_ms > clock_mono_ms() + GRACE_MS)
				end_ms = clock_mono_ms() + GRACE_MS;
		}
	}
	if (pending > 0)
		(void)rfs_err_set(err, -EHOSTUNREACH, "the lookup of the name has timed out");
	for (size_t i = 0; i < n; i++)
		lookup_end(lookups[i]);
	free(lookups);
}

bool local_host_is(const char *host, struct rfs_err *err)
{
	bool here;

	local_hosts_find(&host, 1, &here, err);
	return here;
}
