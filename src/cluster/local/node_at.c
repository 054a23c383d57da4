/* Finds out which node listens at an address, by sending a status request there without expecting a particular node
 * id. */
#include "node_at.h"

#include <string.h>
#include "../nodes.h"

raft_id connection_find_node_at(const struct config *cfg, const struct config_tls_given *tls,
                                const struct config_node *at, uint64_t timeout_ms)
{
	struct connection_target to = {
	        .tls = *tls, .endpoints[0].port = at->port, .n_endpoints = 1};
	struct connection *c = connection_new(0, NULL);
	raft_id id = 0;

	memcpy(to.endpoints[0].host, at->host, sizeof(at->host));
	to.file = cfg->path[0] != '\0' ? cfg->path : NULL;
	c->tls_files = cfg->tls;
	c->tls_settled = cfg->tls.managed[0] != '\0';
	if (connection_open(c, &to, &(struct rfs_err){0}) == 0)
		id = cluster_survey(&c->cluster, timeout_ms, 0)->nodes[0].at.id;
	connection_free(c);
	return id;
}
