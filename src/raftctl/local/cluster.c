/* Load the cluster file, choose nodes from it, and create a client for the cluster. */
#include "cluster.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/fsdir.h"
#include "../../base/network/local_host.h"

#define ASK_MS 1000u

/* ---- files ---- */

int local_load(struct local_cluster *c, const char *given, struct rfs_err *err)
{
	char path[CONFIG_PATH_MAX], folder[PATH_MAX], real[PATH_MAX] = "";
	int rc = config_find(given, path, err);

	if (rc == 0)
		rc = config_load(&c->cfg, path, err);
	/* Resolve the folder's symbolic links, because the file's path identifies running nodes. */
	if (rc == 0 && (fsdir_parent(path, folder) != 0 || realpath(folder, real) == NULL))
		rc = rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	(void)snprintf(c->file, sizeof(c->file), "%s%s", strcmp(real, "/") == 0 ? "" : real,
	               rc == 0 ? strrchr(path, '/') : "");
	return rc;
}

void local_path(const struct local_cluster *c, const char *name, raft_id id, const char *end,
                  char out[CLUSTER_PATH_MAX])
{
	if (id != 0)
		(void)snprintf(out, CLUSTER_PATH_MAX, "%s/%s-%" PRIu64 ".%s", c->cfg.data_directory,
		               name, id, end);
	else
		(void)snprintf(out, CLUSTER_PATH_MAX, "%s/%s.%s", c->cfg.data_directory, name, end);
}

/* ---- which nodes ---- */

int local_choose(const struct local_cluster *c, const char *text, struct local_choice *choice,
                   struct rfs_err *err)
{
	choice->n = 0;
	for (size_t i = 0; i < c->cfg.n_nodes && strcmp(text, "all") == 0; i++)
		choice->nodes[choice->n++] = &c->cfg.nodes[i];
	while (strcmp(text, "all") != 0) {
		size_t n = strcspn(text, ",");
		char *end;
		raft_id id = strtoull(text, &end, 10);
		const struct config_node *node = config_node_by_id(&c->cfg, id);

		if (node == NULL || end != text + n || strspn(text, "0123456789") != n)
			return rfs_err_set(err, RFS_ECONFIG, "--nodes: %s has no node '%.*s'",
			                   c->file, (int)n, text);
		for (size_t i = 0; i < choice->n; i++)
			if (choice->nodes[i] == node)
				return rfs_err_set(err, RFS_ECONFIG,
				                   "--nodes: node %" PRIu64 " is named twice", id);
		choice->nodes[choice->n++] = node;
		if (text[n] == '\0')
			break;
		text += n + 1;
	}
	return 0;
}

bool local_is_here(const struct config_node *node, char why[CLUSTER_WHY_BYTES])
{
	struct rfs_err err = {0};
	bool here = node->is_local || local_host_is(config_listen_host(node), &err);

	if (err.code != 0)
		(void)snprintf(why, CLUSTER_WHY_BYTES, "its host %s is unknown: %.80s", node->host,
		               err.msg);
	else
		(void)snprintf(why, CLUSTER_WHY_BYTES, "its host %s is another machine",
		               node->host);
	return here;
}

/* ---- asking the nodes ---- */

struct ctl *local_client_open(const struct local_cluster *c)
{
	struct ctl *ask = ctl_new_second(c->ctl);
	struct rfs_err err = {0};

	ask->args.target.file = c->file;
	ask->args.target.tls = c->ctl->args.target.tls;
	ask->cluster->timeout_ms = ASK_MS;
	if (ctl_open(ask, &err) == 0)
		return ask;
	(void)ctl_error(c->ctl, CTL_NO, "%s", err.msg);
	ctl_free_second(c->ctl, ask);
	return NULL;
}
