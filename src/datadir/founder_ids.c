/* Reads and writes the ids of a cluster's first members, one per line. */
#include "founder_ids.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "../raft/raft.h"
#include "paths.h"

static_assert(CONFIG_NODES_MAX <= RAFT_MEMBERS_MAX,
              "the limit of voters must not be below the limit of nodes in cluster.toml");

int founder_ids_read(const char *dir, struct founder_ids *out, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX], line[32];
	FILE *f = fopen(datadir_path(path, dir, DATADIR_FOUNDERS), "re");
	int rc = 0;

	out->n = 0;
	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	while (rc == 0 && fgets(line, sizeof(line), f) != NULL) {
		char *end;
		raft_id id = strtoull(line, &end, 10);

		if (id == 0 || *end != '\n')
			rc = rfs_err_set(err, RFS_ECORRUPT, "%s: a line is not a valid node id",
			                 path);
		else if (out->n == CONFIG_NODES_MAX)
			rc = rfs_err_set(err, RFS_ECORRUPT, "%s: lists too many nodes", path);
		else
			out->ids[out->n++] = id;
	}
	if (rc == 0 && (ferror(f) != 0 || out->n == 0))
		rc = rfs_err_set(err, RFS_ECORRUPT, "%s: lists no nodes", path);
	(void)fclose(f);
	return rc;
}

int founder_ids_write(const char *dir, const struct config *cfg, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX], temporary[PATH_MAX];
	FILE *f = fsdir_new_file(datadir_path(path, dir, DATADIR_FOUNDERS), temporary, err);

	if (f == NULL)
		return err->code;
	for (size_t i = 0; i < cfg->n_nodes; i++)
		(void)fprintf(f, "%" PRIu64 "\n", cfg->nodes[i].id);
	return fsdir_finish_file(f, temporary, path, 0, err);
}

int founder_ids_prepare(const char *dir, const struct config *cfg, struct rfs_err *err)
{
	char existing[PATH_MAX], above[PATH_MAX];
	struct stat st = {};
	int rc;

	if (datadir_has(dir, DATADIR_LOG) || datadir_has(dir, DATADIR_STORE))
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "%s already has the data of a node, so it needs no --bootstrap",
		                   dir);
	(void)snprintf(existing, sizeof(existing), "%s", dir);
	while (stat(existing, &st) != 0 && fsdir_parent(existing, above) == 0 &&
	       strcmp(above, existing) != 0)
		memcpy(existing, above, sizeof(existing));
	/* The service's user must be able to use the directory. Both calls change nothing for other users than root. */
	(void)setfsgid(st.st_gid);
	(void)setfsuid(st.st_uid);
	rc = fsdir_make(dir, err);
	if (rc == 0)
		rc = founder_ids_write(dir, cfg, err);
	(void)setfsuid(geteuid());
	(void)setfsgid(getegid());
	return rc;
}

raft_id founder_ids_to_conf(const struct founder_ids *founders, const struct config *cfg,
                            struct raft_conf *conf)
{
	for (const raft_id *id = founders->ids; id < founders->ids + founders->n; id++) {
		const struct config_node *node = config_node_by_id(cfg, *id);
		char address[CONFIG_HOST_MAX + 16] = "";

		if (node != NULL)
			config_format_endpoint(node->host, node->port, address, sizeof(address));
		if (!raft_conf_set_member(conf, *id, address, false))
			return *id;
		if (node != NULL && node->is_witness)
			(void)raft_conf_set_witness(conf, *id);
		conf->voters[conf->n_voters++] = *id;
	}
	return 0;
}

bool founder_ids_is_stranger(const struct config *cfg, raft_id id)
{
	struct founder_ids founders = {0};
	char dir[DATADIR_PATH_MAX];

	(void)datadir_of_node(dir, sizeof(dir), cfg->data_directory, id);
	if (access(dir, F_OK) == 0)
		return false;
	for (size_t i = 0; i < cfg->n_nodes && founders.n == 0; i++) {
		(void)datadir_of_node(dir, sizeof(dir), cfg->data_directory, cfg->nodes[i].id);
		(void)founder_ids_read(dir, &founders, NULL);
	}
	for (size_t i = 0; i < founders.n; i++)
		if (founders.ids[i] == id)
			return false;
	return founders.n > 0;
}
