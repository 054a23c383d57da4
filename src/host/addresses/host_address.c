/* Chooses, checks and prints the addresses of this host's node: for other hosts, and for etcd's API. */
#include "host_address.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>
#include "../../base/log.h"
#include "../../base/network/listen.h"
#include "../../cluster/local/node_at.h"
#include "../../config/address_options.h"
#include "../../config/page_address.h"
#include "../../tls/host_files.h"
#include "host_nat.h"

#define HOST_ADDRESS_MAX 128u /* what a configuration in the log can store */
#define ASK_MS           2000u /* behind NAT, the host's own public address may not answer at all */

/* A node with another port than the default may share its host with other nodes. So its API does
 * not get the default port either, but one at this distance from the node's port. */
#define API_PORT_DISTANCE 100u

/* A script that splits a printed command into words leaves the quotes around an IPv6 address. */
int host_parse_node(const char *text, uint16_t default_port, struct config_node *node,
                    struct rfs_err *err)
{
	char unquoted[CONNECTION_ADDRESS_BYTES];
	const size_t n = strlen(text);
	uint16_t port = default_port;

	if (n > 2 && n < sizeof(unquoted) && text[0] == '\'' && text[n - 1] == '\'') {
		(void)snprintf(unquoted, sizeof(unquoted), "%.*s", (int)n - 2, text + 1);
		text = unquoted;
	}
	if (config_parse_address(text, false, node->host, &port) == 0) {
		node->port = port;
		return 0;
	}
	return rfs_err_set(err, RFS_ECONFIG,
	                   "'%s' is not an address to which a host can connect. Examples: "
	                   "10.0.0.1, 10.0.0.1:7001, [fd00::1]:7001",
	                   text);
}

int host_parse_address(const char *text, char address[CONNECTION_ADDRESS_BYTES],
                       struct rfs_err *err)
{
	struct config_node node;

	if (host_parse_node(text, HOST_DEFAULT_PORT, &node, err) != 0)
		return err->code;
	config_format_endpoint(node.host, node.port, address, CONNECTION_ADDRESS_BYTES);
	return 0;
}

struct config_node host_get_node(const struct host *h)
{
	struct config_node node = {.id = h->id, .port = HOST_DEFAULT_PORT};

	(void)config_parse_endpoint(h->address, node.host, &node.port);
	(void)config_parse_listen(h->listen, node.listen_host, &node.listen_port);
	return node;
}

void host_set_node(struct host *h, const struct config_node *node)
{
	h->address[0] = h->listen[0] = '\0';
	if (node->host[0] != '\0')
		config_format_endpoint(node->host, node->port, h->address, sizeof(h->address));
	if (node->listen_port != 0)
		config_format_endpoint(node->listen_host, node->listen_port, h->listen,
		                       sizeof(h->listen));
}

int host_apply_address_options(const struct host *h, struct config_node *node, struct rfs_err *err)
{
	struct address_options given = {h->choices.listen, h->choices.advertise};

	if (given.advertise != NULL && strcmp(given.advertise, "off") == 0) {
		config_set_announced(node, config_listen_host(node), config_listen_port(node));
		given.advertise = NULL;
	}
	return address_options_apply(given, node, err);
}

int host_check_name(const struct host *h, struct rfs_err *err)
{
	const struct config_node node = host_get_node(h);

	if (strlen(h->address) > HOST_ADDRESS_MAX)
		return rfs_err_set(err, RFS_ECONFIG, "%s: the address has more than %u bytes",
		                   node.listen_port != 0 ? "--advertise" : "--listen",
		                   HOST_ADDRESS_MAX);
	if (listen_check_name(config_listen_host(&node), err) != 0)
		return rfs_err_prefix(err, "--listen");
	if (node.listen_port != 0 && listen_probe(node.host) == -EHOSTUNREACH)
		dialog_report(h->dialog,
		              "warning: this host cannot look up the name %s. The other hosts must "
		              "be able to",
		              node.host);
	if (listen_is_temporary(config_listen_host(&node)) || listen_is_temporary(node.host))
		dialog_report(h->dialog,
		              "warning: the node's IPv6 address is a temporary one. The node fails "
		              "when the kernel drops it");
	else if (listen_is_deprecated(config_listen_host(&node)) || listen_is_deprecated(node.host))
		dialog_report(h->dialog,
		              "warning: the node's IPv6 address is deprecated. The node fails if "
		              "the kernel drops it");
	return 0;
}

int host_check_listen(const struct host *h, struct rfs_err *err)
{
	const struct config_node node = host_get_node(h);
	struct rfs_err why = {0};
	const int rc = listen_try(config_listen_host(&node), config_listen_port(&node), &why);

	if (rc == 0 && listen_probe(config_listen_host(&node)) == -EADDRNOTAVAIL)
		dialog_report(h->dialog,
		              "warning: this host does not have the address %s now. The node "
		              "works only while it does",
		              config_listen_host(&node));
	if (rc == 0)
		return 0;
	(void)rfs_err_set(err, rc,
	                  "cannot listen on %s: %s. Choose another address with --listen "
	                  "ADDRESS:PORT",
	                  node.listen_port != 0 ? h->listen : h->address,
	                  rc == -EADDRNOTAVAIL ? "this host does not have that address" : why.msg);
	if (rc == -EADDRNOTAVAIL && node.listen_port == 0 && h->choices.listen != NULL)
		host_nat_explain_listen(h, err);
	return rc;
}

/* The list of members cannot decide this, because a host may get the old address of another one. */
int host_check_address_unused(const struct host *h, struct rfs_err *err)
{
	static struct config cfg;
	const struct config_node node = host_get_node(h);
	char path[PATH_MAX];
	raft_id other;

	cfg = (struct config){.tls.on = true};
	if (access(host_config_path(h, HOST_CLUSTER_FILE, path), F_OK) == 0)
		(void)config_absolute(path, cfg.path, NULL);
	if (config_absolute(host_data_path(h, HOST_TLS_DIR, path), cfg.tls.managed, NULL) != 0 ||
	    config_tls_load_managed(&cfg, &(struct rfs_err){0}) != 0)
		return 0;
	other = connection_find_node_at(&cfg, &h->choices.tls, &node, ASK_MS);
	if (other == 0 || other == h->id)
		return host_check_interrupt(err);
	return rfs_err_set(err, -EADDRINUSE,
	                   "node %llu answers at %s, so this host's node cannot have that address. "
	                   "Give --%s an address that leads to this host",
	                   ull(other), h->address, node.listen_port != 0 ? "advertise" : "listen");
}

static bool is_free_for_api(const struct config_node *node, uint64_t port)
{
	return port != config_listen_port(node) && port <= UINT16_MAX &&
	       listen_try(config_listen_host(node), (uint16_t)port, NULL) == 0;
}

int host_choose_api_port(struct host *h, struct rfs_err *err)
{
	const struct config_node node = host_get_node(h);
	uint64_t port = config_listen_port(&node);

	if (h->choices.api_port == NULL) {
		port = port == HOST_DEFAULT_PORT ? HOST_DEFAULT_API_PORT : port + API_PORT_DISTANCE;
		while (port < UINT16_MAX && !is_free_for_api(&node, port))
			port++;
	} else if (host_parse_number("--api-port", h->choices.api_port, 0, UINT16_MAX, &port,
	                             err) != 0) {
		return err->code;
	}
	if (port != 0 && !is_free_for_api(&node, port))
		return rfs_err_set(err, -EADDRINUSE,
		                   "cannot serve etcd's API on %s port %u. Choose another port "
		                   "with --api-port PORT",
		                   config_listen_host(&node), (unsigned)port);
	h->api_port = (uint16_t)port;
	return 0;
}

/* The path of the data directory has no characters that a shell interprets. */
void host_print_etcdctl(const struct host *h)
{
	const struct config_node *node = host_load_node(h);
	char path[PATH_MAX], address[CONFIG_PAGE_ADDRESS_BYTES];
	const char *tls;

	if (node == NULL || node->api_port == 0)
		return;
	/* Behind NAT, a host may not reach its own announced address. */
	if (node->listen_port != 0 && config_host_is_any(node->api_host))
		config_format_endpoint(config_local_host(node->api_host), node->api_port, address,
		                       sizeof(address));
	else
		config_api_address(node, address);
	tls = host_data_path(h, HOST_TLS_DIR, path);
	dialog_report(h->dialog,
	              "for etcdctl: export ETCDCTL_ENDPOINTS='https://%s' "
	              "ETCDCTL_CACERT=%s/" HOST_CA_FILE " ETCDCTL_CERT=%s/" HOST_CERT_FILE
	              " ETCDCTL_KEY=%s/" HOST_KEY_FILE,
	              address, tls, tls, tls);
}
