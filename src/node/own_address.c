/* Chooses the address on which this node listens and the one that it announces, and explains what to do if the
 * host does not have the listening address. */
#include "node.h"
#include "node_priv.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include "../base/network/listen.h"
#include "../config/address_options.h"

static int explain_missing(const struct node *n, int code, struct rfs_err *err)
{
	char advice[CONFIG_PATH_MAX + 128];

	if (n->has_roster)
		(void)snprintf(advice, sizeof(advice), "run: raftctl move");
	else if (n->has_listen_option)
		(void)snprintf(advice, sizeof(advice),
		               "restart the node with the new address in --listen");
	else
		(void)snprintf(advice, sizeof(advice),
		               "update the address of node %llu in %s, and restart the node",
		               ull(n->id), n->config.path);
	return rfs_err_set(err, code,
	                   "%s %s. The node's data is not affected. If the address has changed, %s",
	                   code == -EHOSTUNREACH ? "cannot look up this node's host name"
	                                         : "this host does not have the node's address",
	                   config_listen_host(&n->self), advice);
}

static bool has_remote_node(const struct config *cfg)
{
	for (size_t i = 0; i < cfg->n_nodes; i++)
		if (listen_probe(cfg->nodes[i].host) == -EADDRNOTAVAIL)
			return true;
	return false;
}

/* Prefer the address in the cluster file, so that an administrator can move a node by editing that file. But if this
 * host does not have that address and still has the one in the log, the file is outdated: use the log's address. */
static int choose_address(struct node *n, struct rfs_err *err)
{
	const struct raft_member *m =
	        raft_conf_member(raft_get_conf(replica_raft(n->replica)), n->id);
	struct config_node *self = &n->self, recorded;
	bool is_listed = config_node_by_id(&n->config, n->id) != NULL;

	if (m == NULL || config_parse_endpoint(m->address, recorded.host, &recorded.port) != 0)
		return is_listed ? 0
		                 : rfs_err_set(err, RFS_ECONFIG, "%s: no [[node]] has id %llu",
		                               n->config.path, ull(n->id));
	if (is_listed && (n->has_roster || strcmp(self->host, recorded.host) == 0 ||
	                  listen_probe(self->host) == 0 || listen_probe(recorded.host) != 0))
		return 0;
	if (is_listed)
		log_warn("%s gives this node the address %s, which this host does not have. The "
		         "node keeps the address %s",
		         n->config.path, self->host, m->address);
	memcpy(self->host, recorded.host, sizeof(self->host));
	self->port = recorded.port;
	return 0;
}

static int parse_options(struct node *n, const struct node_opts *opts, struct rfs_err *err)
{
	struct config_node *self = &n->self;
	const char *wrong = NULL;

	if (opts->api != NULL &&
	    config_parse_listen(opts->api, self->api_host, &self->api_port) != 0)
		wrong = opts->api;
	if (opts->metrics != NULL &&
	    config_parse_listen(opts->metrics, self->metrics_host, &self->metrics_port) != 0)
		wrong = opts->metrics;
	return wrong == NULL ? 0 : rfs_err_set(err, RFS_ECONFIG, "\"%s\" is not HOST:PORT", wrong);
}

/* Whether the cluster file and the log agree on an address for this node, which is returned in `proxy`. With --listen,
 * that address may belong to a proxy or a NAT in front of this node. The other nodes must then keep using it, even if
 * they could also reach the address of --listen. */
static bool is_behind_proxy(const struct node *n, char proxy[CONFIG_ENDPOINT_BYTES])
{
	const struct raft_member *m =
	        raft_conf_member(raft_get_conf(replica_raft(n->replica)), n->id);

	config_format_endpoint(n->self.host, n->self.port, proxy, CONFIG_ENDPOINT_BYTES);
	return n->self.port != 0 && m != NULL && strcmp(m->address, proxy) == 0;
}

static int choose_addresses(struct node *n, const struct node_opts *opts, struct rfs_err *err)
{
	const struct config_node *listed = config_node_by_id(&n->config, n->id);
	struct address_options given = {opts->listen, opts->advertise};
	char proxy[CONFIG_ENDPOINT_BYTES];
	bool announces;

	if (listed != NULL)
		n->self = *listed;
	n->self.id = n->id;
	announces = opts->advertise != NULL || n->self.listen_port != 0;
	n->has_listen_option = opts->listen != NULL;
	n->is_address_configured =
	        announces || (opts->listen == NULL && listed != NULL && listed->port != 0);
	if (!announces && opts->listen != NULL && is_behind_proxy(n, proxy))
		given.advertise = proxy;
	if (parse_options(n, opts, err) != 0 || address_options_apply(given, &n->self, err) != 0 ||
	    (!announces && opts->listen == NULL && choose_address(n, err) != 0))
		return err->code;
	n->self.is_local = n->self.listen_port != 0;
	return 0;
}

int own_address_check_given(const struct node *n, const struct node_opts *opts, struct rfs_err *err)
{
	const struct config_node *listed = config_node_by_id(&n->config, n->id);
	struct config_node self = listed != NULL ? *listed : (struct config_node){};

	if (n->tls != NULL)
		return 0;
	if (opts->listen != NULL && config_parse_listen(opts->listen, self.host, &self.port) == 0)
		self.listen_port = 0;
	if (opts->api != NULL)
		(void)config_parse_listen(opts->api, self.api_host, &self.api_port);
	return config_tls_check_node(&n->config, &self, err);
}

int own_address_find(struct node *n, const struct node_opts *opts, struct rfs_err *err)
{
	char address[CONFIG_ENDPOINT_BYTES];
	struct config_node *self = &n->self;
	struct rfs_err why = {0};
	const char *host;
	int rc;

	if (choose_addresses(n, opts, err) != 0 ||
	    (n->tls == NULL && config_tls_check_node(&n->config, self, err) != 0))
		return err->code;
	host = config_listen_host(self);
	config_format_endpoint(self->host, self->port, address, sizeof(address));
	if (strlen(address) > RAFT_ADDRESS_MAX)
		return rfs_err_set(err, RFS_ECONFIG, "the address %s is longer than %u bytes",
		                   address, RAFT_ADDRESS_MAX);
	if (listen_check_name(host, &why) != 0 && has_remote_node(&n->config))
		return rfs_err_set(err, RFS_ECONFIG, "%s: node %llu: %s", n->config.path,
		                   ull(n->id), why.msg);
	/* Test with bind(2), because the node may be allowed to listen on a floating address that the host does not
	 * have yet. */
	rc = listen_probe_bind(host);
	if (rc == 0)
		return 0;
	(void)explain_missing(n, rc, err);
	if (opts->missing_host == NULL)
		return rc;
	n->unlogged_missing = rc;
	memcpy(opts->missing_host, host, sizeof(self->host));
	n->is_isolated = true;
	n->on_leader = NULL;
	/* Serve neither metrics nor the API, because their addresses may be missing from the host too. */
	self->metrics_port = self->api_port = 0;
	return 0;
}

void own_address_log(const struct node *n)
{
	const bool announces = n->self.listen_port != 0;
	char address[CONFIG_ENDPOINT_BYTES];

	config_format_endpoint(config_listen_host(&n->self), config_listen_port(&n->self), address,
	                       sizeof(address));
	log_info("node %llu of cluster %s listens on %s%s%s", ull(n->id), n->config.name, address,
	         announces ? ", and announces " : "", announces ? n->address : "");
}

void own_address_log_missing(struct node *n)
{
	struct rfs_err err = {0};

	if (n->unlogged_missing == 0)
		return;
	(void)explain_missing(n, n->unlogged_missing, &err);
	log_error("%s", err.msg);
	n->unlogged_missing = 0;
}
