/* Decides whether a node starts with the founders of its cluster (src/datadir/founder_ids.h) as its
 * first configuration, and compares the members with cluster.toml. */
#include "../base/log.h"
#include "../base/network/listen.h"
#include "../base/shell_line.h"
#include "../datadir/founder_ids.h"
#include "../tls/managed.h"
#include "node_priv.h"

int founders_conf(void *node, struct raft_conf *conf, struct rfs_err *err)
{
	const struct node *n = node;
	struct founder_ids founders;
	raft_id too_long;

	if (n->dir.joins || config_node_by_id(&n->config, n->id) == NULL)
		return 0;
	if (!datadir_has(n->dir.path, DATADIR_FOUNDERS)) {
		/* With a roster, only the first start after `raftctl init` founds a cluster. */
		if (n->has_roster && tls_managed_roster(n->tls)->version != 0)
			return 0;
		if (founder_ids_write(n->dir.path, &n->config, err) != 0)
			return err->code;
	}
	if (founder_ids_read(n->dir.path, &founders, err) != 0)
		return err->code;
	too_long = founder_ids_to_conf(&founders, &n->config, conf);
	if (too_long != 0)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the address of node %llu has more than %u bytes",
		                   n->config.path, ull(too_long), RAFT_ADDRESS_MAX);
	if (raft_conf_witness(conf) != 0 && conf->n_voters < 3)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: a witness needs two nodes with data beside it",
		                   n->config.path);
	return 0;
}

/* An empty directory may be the mount point of a missing disk. Two such nodes would found a second cluster. */
int founders_check_start(const struct node *n, struct rfs_err *err)
{
	const char *dir = n->dir.path;
	bool is_on_network = false;

	if (n->has_roster || n->dir.joins || datadir_has(dir, DATADIR_LOG) ||
	    datadir_has(dir, DATADIR_FOUNDERS))
		return 0;
	for (size_t i = 0; i < n->config.n_nodes && !is_on_network; i++)
		is_on_network = !listen_is_loopback(config_listen_host(&n->config.nodes[i]));
	if (!is_on_network)
		return 0;
	return rfs_err_set(err, RFS_EIDENTITY,
	                   "%s has no data. If its disk is not mounted, mount it. If the data is lost, "
	                   "start raftd once with --rebuild. For a new cluster, first run raftd once "
	                   "with --bootstrap, or use 'raftctl init' instead of a cluster file",
	                   dir);
}

int founders_check(const struct node *n, struct rfs_err *err)
{
	const struct raft_conf *conf = raft_get_conf(replica_raft(n->replica));

	for (unsigned i = 0; i < conf->n_voters; i++) {
		const struct raft_member *m = raft_conf_member(conf, conf->voters[i]);

		if (m != NULL && m->address[0] == '\0')
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "%s does not name node %llu, which is a member of the cluster. Add "
			        "it to the file again. To remove the node from the cluster, use "
			        "'%s'",
			        n->config.path, ull(m->id),
			        SHELL_LINE("raftctl", "member", "remove", shell_number(m->id).text)
			                .text);
	}
	for (size_t i = 0; !n->has_roster && conf->n_voters > 0 && i < n->config.n_nodes; i++)
		if (!raft_conf_is_member(conf, n->config.nodes[i].id))
			log_warn("%s names node %llu, which is not a member of the cluster. 'raftctl "
			         "member add' adds a node",
			         n->config.path, ull(n->config.nodes[i].id));
	return 0;
}
