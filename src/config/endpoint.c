/* Parses and formats addresses of the form "host:port". */
#include "endpoint.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/text.h"

static bool is_v6(const char *host)
{
	static const struct in6_addr any = IN6ADDR_ANY_INIT;
	char plain[INET6_ADDRSTRLEN];
	size_t n = strcspn(host, "%"); /* length without a zone such as %eth0 */
	struct in6_addr addr;

	if (n >= sizeof(plain) || (host[n] == '%' && host[n + 1] == '\0'))
		return false;
	if (!text_is_utf8(host, strlen(host))) /* neither TOML nor JSON could hold it */
		return false;
	memcpy(plain, host, n);
	plain[n] = '\0';
	return inet_pton(AF_INET6, plain, &addr) == 1 && memcmp(&addr, &any, sizeof(any)) != 0;
}

bool config_host_ok(const char *host)
{
	static const char name_chars[] =
	        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
	size_t n = strlen(host);
	struct in_addr addr;

	if (n == 0 || n > CONFIG_HOST_MAX)
		return false;
	if (strchr(host, ':') != NULL)
		return is_v6(host);
	if (strspn(host, name_chars) != n || host[0] == '-' || host[0] == '.')
		return false;
	if (inet_pton(AF_INET, host, &addr) == 1)
		return addr.s_addr != htonl(INADDR_ANY);
	/* A text of only digits and dots is a mistyped address, not a host name. */
	return strspn(host, "0123456789.") != n;
}

bool config_host_is_any(const char *host)
{
	return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

bool config_same_address(const struct config_node *a, const struct config_node *b)
{
	return a->port == b->port && strcmp(a->host, b->host) == 0;
}

const char *config_listen_host(const struct config_node *node)
{
	return node->listen_port != 0 ? node->listen_host : node->host;
}

uint16_t config_listen_port(const struct config_node *node)
{
	return node->listen_port != 0 ? node->listen_port : node->port;
}

/* The arguments may point into `node`. */
static void set_addresses(struct config_node *node, const char *host, uint16_t port,
                          const char *listen_host, uint16_t listen_port)
{
	const bool differ = port != listen_port || strcmp(host, listen_host) != 0;
	struct config_node changed = *node;

	(void)snprintf(changed.host, sizeof(changed.host), "%s", host);
	(void)snprintf(changed.listen_host, sizeof(changed.listen_host), "%s",
	               differ ? listen_host : "");
	changed.port = port;
	changed.listen_port = differ ? listen_port : 0;
	changed.is_local &= differ;
	*node = changed;
}

void config_set_announced(struct config_node *node, const char *host, uint16_t port)
{
	set_addresses(node, host, port, config_listen_host(node), config_listen_port(node));
}

void config_set_listen(struct config_node *node, const char *host, uint16_t port)
{
	set_addresses(node, node->host, node->port, host, port);
}

const char *config_local_host(const char *listen_host)
{
	if (!config_host_is_any(listen_host))
		return listen_host;
	return strchr(listen_host, ':') != NULL ? "::1" : "127.0.0.1";
}

static int parse_host_and_port(const char *text, bool any, char host[CONFIG_HOST_MAX + 1],
                               uint16_t *port)
{
	bool bracket = text[0] == '[';
	char found[CONFIG_HOST_MAX + 1], digits[6], more;
	int n = sscanf(text, bracket ? "[%255[^]]]:%5[0-9]%c" : "%255[^:]:%5[0-9]%c", found, digits,
	               &more);
	unsigned long number = n == 2 ? strtoul(digits, NULL, 10) : 0;

	if (number == 0 || number > UINT16_MAX)
		return -EINVAL;
	/* An IPv6 address needs brackets, because it contains colons itself. */
	if (bracket != (strchr(found, ':') != NULL))
		return -EINVAL;
	if (!config_host_ok(found) && !(any && config_host_is_any(found)))
		return -EINVAL;
	memcpy(host, found, strlen(found) + 1);
	*port = (uint16_t)number;
	return 0;
}

int config_parse_endpoint(const char *text, char host[CONFIG_HOST_MAX + 1], uint16_t *port)
{
	return parse_host_and_port(text, false, host, port);
}

int config_parse_listen(const char *text, char host[CONFIG_HOST_MAX + 1], uint16_t *port)
{
	return parse_host_and_port(text, true, host, port);
}

int config_parse_address(const char *text, bool any, char host[CONFIG_HOST_MAX + 1],
                         uint16_t *port)
{
	const bool is_bare_ipv6 = text[0] != '[' && strchr(text, ':') != strrchr(text, ':');
	char with_port[CONFIG_ENDPOINT_BYTES];

	if (!is_bare_ipv6 && parse_host_and_port(text, any, host, port) == 0)
		return 0;
	if (snprintf(with_port, sizeof(with_port), is_bare_ipv6 ? "[%s]:%u" : "%s:%u", text,
	             *port) >= (int)sizeof(with_port))
		return -EINVAL;
	return parse_host_and_port(with_port, any, host, port);
}

void config_format_endpoint(const char *host, uint16_t port, char *out, size_t out_size)
{
	bool v6 = strchr(host, ':') != NULL;

	(void)snprintf(out, out_size, "%s%s%s:%u", v6 ? "[" : "", host, v6 ? "]" : "", port);
}

void config_spare_host(const char *cluster, raft_id id, char host[CONFIG_HOST_MAX + 1])
{
	uint64_t n = 0;

	for (const char *p = cluster; *p != '\0'; p++)
		n = n * 31 + (uint8_t)*p;
	n += id;
	(void)snprintf(host, CONFIG_HOST_MAX + 1, "127.82.%u.%u", (unsigned)(n >> 8 & 255),
	               (unsigned)(n & 255));
}
