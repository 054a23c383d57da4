/* Chooses, checks and prints the address of the metrics and the status page. */
#include "host_page.h"

#include <errno.h>
#include <string.h>
#include "../../base/network/listen.h"
#include "../../config/page_address.h"
#include "host_address.h"

#define PORTS_TRIED 100

/* Parse the value of --metrics: "off", "PORT", "ADDRESS" or "ADDRESS:PORT". If the address or the port is omitted,
 * `node` keeps its default for it. */
static bool parse_page_address(const char *text, struct config_node *node)
{
	bool is_bare_ipv6 = text[0] != '[' && strchr(text, ':') != strrchr(text, ':');
	char with_port[CONNECTION_ADDRESS_BYTES];
	uint64_t port = 0;

	if (strcmp(text, "off") == 0 || text[strspn(text, "0123456789")] == '\0') {
		bool is_valid =
		        text[0] == 'o' || (text_to_number(text, &port) && port <= UINT16_MAX);

		node->metrics_port = (uint16_t)port;
		return is_valid;
	}
	if (snprintf(with_port, sizeof(with_port), is_bare_ipv6 ? "[%s]:%u" : "%s:%u", text,
	             node->metrics_port) >= (int)sizeof(with_port))
		return false;
	return config_parse_listen(with_port, node->metrics_host, &node->metrics_port) == 0 ||
	       config_parse_listen(text, node->metrics_host, &node->metrics_port) == 0;
}

static int try_page_address(const struct config_node *node, struct rfs_err *err)
{
	if (node->metrics_port == config_listen_port(node) || node->metrics_port == node->api_port)
		return rfs_err_set(
		        err, -EADDRINUSE, "the node needs port %u for %s", node->metrics_port,
		        node->metrics_port == node->api_port ? "etcd's API"
		                                             : "connections from other hosts");
	return listen_try(node->metrics_host, node->metrics_port, err);
}

/* Move the status page to the first free port from the default upwards. If none is free, keep the default, because the
 * node can start without its status page. */
static void find_free_port(struct config_node *node)
{
	struct config_node next = *node;

	for (int i = 0; i < PORTS_TRIED && next.metrics_port != 0; i++, next.metrics_port++) {
		if (try_page_address(&next, NULL) == 0) {
			node->metrics_port = next.metrics_port;
			return;
		}
	}
}

static int choose_page(const struct host *h, struct config_node *node, struct rfs_err *err)
{
	const char *given = h->choices.metrics;

	*node = host_get_node(h);
	config_default_page(node);
	node->api_port = h->api_port;
	if (given == NULL) {
		find_free_port(node);
		return 0;
	}
	if (!parse_page_address(given, node))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--metrics %s: must be an address, a port, both, or off. "
		                   "Examples: 0.0.0.0, 9100, 10.0.0.1:9100",
		                   given);
	if (node->metrics_port == 0)
		return 0;
	if (!host_has_node(h))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--metrics does not work with --mount-only, because only a node "
		                   "has metrics");
	return try_page_address(node, err) == 0 ? 0 : rfs_err_prefix(err, "--metrics %s", given);
}

int host_check_page(const struct host *h, struct rfs_err *err)
{
	struct config_node node;

	return h->choices.metrics != NULL ? choose_page(h, &node, err) : 0;
}

int host_put_page_settings(const struct host *h, struct buf *text, struct rfs_err *err)
{
	struct config_node node;

	if (!host_has_node(h))
		return 0;
	if (choose_page(h, &node, err) != 0)
		return err->code;
	if (node.metrics_port != 0)
		buf_printf(text, "metrics_host = \"%s\"\n", node.metrics_host);
	buf_printf(text, "metrics_port = %u\n", node.metrics_port);
	return 0;
}

void host_print_page(const struct host *h)
{
	const struct config_node *node = host_load_node(h);
	char address[CONFIG_PAGE_ADDRESS_BYTES];

	if (node == NULL || node->metrics_port == 0)
		return;
	config_page_address(node, address);
	dialog_report(h->dialog, "the status page is at http://%s/%s", address,
	              config_host_is_loopback(node->metrics_host)
	                      ? " (reachable only from this host)"
	                      : "");
}
