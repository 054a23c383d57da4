/* Runs etcd's API (src/api/api.h) in this node, and knows where the other members serve it. */
#include "node_priv.h"

#include <stdio.h>
#include <string.h>
#include "../config/page_address.h"

/* The "host:port" to which clients of the API connect; "": the node has no api_port. */
static void format_api_address(const struct config_node *node, char address[WIRE_TEXT_MAX])
{
	char text[CONFIG_PAGE_ADDRESS_BYTES] = "";

	if (node != NULL)
		config_api_address(node, text);
	if (snprintf(address, WIRE_TEXT_MAX, "%s", text) >= (int)WIRE_TEXT_MAX)
		address[0] = '\0';
}

void node_api_remember_address(const struct node_conn *c)
{
	struct node_peer *p = peer_by_id(c->node, c->peer_id);

	if (p != NULL)
		memcpy(p->api_address, net_conn_peer(c->net)->api_address, WIRE_TEXT_MAX);
}

/* Get a member's API address. Prefer the address in the member's hello message, because the cluster
 * file does not name members that joined later. */
static void get_api_address(void *node, raft_id id, char address[WIRE_TEXT_MAX])
{
	const struct node *n = node;
	const struct node_peer *p = peer_by_id(n, id);
	const struct node_conn *c;

	DL_FOREACH (n->conns, c)
		if (c->peer_id == id)
			node_api_remember_address(c);
	if (p != NULL && p->api_address[0] != '\0')
		memcpy(address, p->api_address, WIRE_TEXT_MAX);
	else
		format_api_address(id == n->id ? &n->self : config_node_by_id(&n->config, id),
		                   address);
}

int node_api_start(struct node *n, struct rfs_err *err)
{
	const struct api_opts opts = {.replica = n->replica,
	                              .config = &n->config,
	                              .self = &n->self,
	                              .data_dir = n->dir.path,
	                              .tls = n->tls,
	                              .files_max = n->api_files_max,
	                              .get_address = get_api_address,
	                              .stopped = node_closed_one,
	                              .ctx = n};

	format_api_address(&n->self, n->identity.hello.api_address);
	n->api = api_new(n->loop, &opts);
	return api_listen(n->api, err);
}

void node_api_stop(struct node *n)
{
	if (n->api == NULL)
		return;
	n->closing++;
	api_stop(n->api);
	n->api = NULL;
}
