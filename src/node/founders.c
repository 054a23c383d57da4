/* The first configuration of a cluster: the nodes that cluster.toml names when a node is started
 * for the first time.
 *
 * The file `founders` in the data directory stores their ids. If each start read them from
 * cluster.toml instead, a change of that file could make nodes count different majorities, and a
 * term could have two leaders. The addresses are still read from cluster.toml, so that all nodes
 * can be moved to other ports. After the first membership change, the log contains the
 * configuration, and this file is not used any more. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "../base/log.h"
#include "../datadir/founder_ids.h"
#include "../tls/managed.h"
#include "node_priv.h"

static int write_ids(const struct node *n, const char *path, struct rfs_err *err)
{
	char temporary[PATH_MAX];
	FILE *f = fsdir_new_file(path, temporary, err);

	if (f == NULL)
		return err->code;
	for (size_t i = 0; i < n->config.n_nodes; i++)
		(void)fprintf(f, "%llu\n", ull(n->config.nodes[i].id));
	return fsdir_finish_file(f, temporary, path, 0, err);
}

/* If cluster.toml does not name the founder, its address stays empty: see founders_check(). */
static int add_founder(const struct config *config, raft_id id, struct raft_conf *conf,
                       struct rfs_err *err)
{
	const struct config_node *cn = config_node_by_id(config, id);
	char address[CONFIG_HOST_MAX + 16] = "";

	if (cn != NULL)
		config_format_endpoint(cn->host, cn->port, address, sizeof(address));
	if (conf->n_voters == RAFT_MEMBERS_MAX || !raft_conf_set_member(conf, id, address, false))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the address of node %llu has more than %u bytes",
		                   config->path, ull(id), RAFT_ADDRESS_MAX);
	conf->voters[conf->n_voters++] = id;
	return 0;
}

static int read_founders(const struct config *config, const char *path, struct raft_conf *conf,
                         struct rfs_err *err)
{
	struct founder_ids founders;
	int rc = founder_ids_read(path, &founders, err);

	for (size_t i = 0; rc == 0 && i < founders.n; i++)
		rc = add_founder(config, founders.ids[i], conf, err);
	return rc;
}

int founders_conf(void *node, struct raft_conf *conf, struct rfs_err *err)
{
	const struct node *n = node;
	char path[CONFIG_PATH_MAX + 16];
	int rc = 0;

	_Static_assert(CONFIG_NODES_MAX <= RAFT_MEMBERS_MAX,
	               "the limit of voters must not be below the limit of nodes in cluster.toml");
	if (n->joins || config_node_by_id(&n->config, n->id) == NULL)
		return 0;
	(void)snprintf(path, sizeof(path), "%s/founders", n->data_dir);
	if (access(path, F_OK) != 0) {
		/* With a roster, only the first start after `raftctl init` founds a cluster. */
		if (n->has_roster && tls_managed_roster(n->tls)->version != 0)
			return 0;
		rc = write_ids(n, path, err);
	}
	if (rc == 0)
		rc = read_founders(&n->config, path, conf, err);
	return rc;
}

int founders_check(const struct node *n, struct rfs_err *err)
{
	const struct raft_conf *conf = raft_get_conf(replica_raft(n->replica));

	for (unsigned i = 0; i < conf->n_voters; i++) {
		const struct raft_member *m = raft_conf_member(conf, conf->voters[i]);

		if (m != NULL && m->address[0] == '\0')
			return rfs_err_set(err, RFS_ECONFIG,
			                   "%s does not name node %llu, which is a member of the "
			                   "cluster. Add it to the file again. To remove the node "
			                   "from the cluster, use 'raftctl member remove %llu'",
			                   n->config.path, ull(m->id), ull(m->id));
	}
	for (size_t i = 0; !n->has_roster && conf->n_voters > 0 && i < n->config.n_nodes; i++)
		if (!raft_conf_is_member(conf, n->config.nodes[i].id))
			log_warn("%s names node %llu, which is no member of the cluster. 'raftctl "
			         "member add' adds a node",
			         n->config.path, ull(n->config.nodes[i].id));
	return 0;
}
