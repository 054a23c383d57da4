/* Find out whether a node of the cluster file belongs to this machine. */
#include "local_host.h"

#include "../../base/local_host.h"

bool cluster_is_here(const struct config_node *node, char why[CLUSTER_WHY_BYTES])
{
	struct rfs_err err = {0};
	bool here = local_host_is(node->host, &err);

	if (err.code != 0)
		(void)snprintf(why, CLUSTER_WHY_BYTES, "its host %s is unknown: %.80s", node->host,
		               err.msg);
	else
		(void)snprintf(why, CLUSTER_WHY_BYTES, "its host %s is another machine",
		               node->host);
	return here;
}
