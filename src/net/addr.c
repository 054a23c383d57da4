/* Socket addresses and their text form. */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include "conn_priv.h"

void addr_name_of(const char *host, uint16_t port, char *name, size_t size)
{
	bool v6 = strchr(host, ':') != NULL;

	/* The text is used only in messages, so a long host name may be cut. */
	(void)snprintf(name, size, "%s%.255s%s:%u", v6 ? "[" : "", host, v6 ? "]" : "", port);
}

void addr_set_port(struct sockaddr *addr, uint16_t port)
{
	if (addr->sa_family == AF_INET6)
		((struct sockaddr_in6 *)addr)->sin6_port = htons(port);
	else
		((struct sockaddr_in *)addr)->sin_port = htons(port);
}

uint16_t addr_get_port(const struct sockaddr *addr)
{
	if (addr->sa_family == AF_INET6)
		return ntohs(((const struct sockaddr_in6 *)addr)->sin6_port);
	return ntohs(((const struct sockaddr_in *)addr)->sin_port);
}
