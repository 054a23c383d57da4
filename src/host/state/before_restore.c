#include "before_restore.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../tls/authority.h"
#include "../../tls/host_files.h"
#include "host_cluster.h"

/* In nodes.left-TIME: an empty file that shows that HOST_CHANGES_FILE was merged. The cluster's receipt (merge/receipt.c)
 * cannot show that, because a merge that finds no changes writes none. */
#define MERGED_FILE "merged"
#define PROBE_MS    2000u

/* Returns the entries of the data directory that match `pattern`, sorted by name and so by the time of their move. */
static glob_t list_moved(const struct host *h, const char *pattern)
{
	SCOPED(buf_free) struct buf path = {0};
	glob_t found = {0};

	for (const char *c = h->data_dir; *c != '\0'; c++)
		buf_printf(&path, "%s%c", strchr("*?[\\", *c) != NULL ? "\\" : "", *c);
	buf_printf(&path, "/%s", pattern);
	(void)glob((const char *)path.data, 0, NULL, &found);
	return found;
}

/* ---- data that is newer than the restored backup ---- */

uint64_t before_restore_read_index(const char *old_nodes)
{
	char path[DATADIR_PATH_MAX], text[32];

	(void)files_read_start(datadir_path(path, old_nodes, HOST_RESTORED_FILE), text,
	                       sizeof(text));
	return strtoull(text, NULL, 10);
}

bool before_restore_is_merged(const char *old_nodes)
{
	return datadir_has(old_nodes, MERGED_FILE);
}

bool before_restore_needs_merge(const char *old_nodes)
{
	return before_restore_read_index(old_nodes) != 0 &&
	       datadir_has(old_nodes, HOST_CHANGES_FILE) && !before_restore_is_merged(old_nodes);
}

void before_restore_find_backup(const struct host *h, struct unmerged_backup *found)
{
	glob_t dirs = list_moved(h, HOST_NODES_DIR ".left-*");

	*found = (struct unmerged_backup){0};
	for (size_t i = 0; i < dirs.gl_pathc; i++) {
		if (!before_restore_needs_merge(dirs.gl_pathv[i]))
			continue;
		(void)datadir_path(found->path, dirs.gl_pathv[i], HOST_CHANGES_FILE);
		found->common = before_restore_read_index(dirs.gl_pathv[i]);
	}
	globfree(&dirs);
}

int before_restore_mark_merged(const char *backup, uint64_t after)
{
	char real[PATH_MAX], dir[PATH_MAX], mark[DATADIR_PATH_MAX];
	int fd;

	if (realpath(backup, real) == NULL || strcmp(basename(real), HOST_CHANGES_FILE) != 0 ||
	    fsdir_parent(real, dir) != 0 || !before_restore_needs_merge(dir) ||
	    after > before_restore_read_index(dir))
		return 0;
	fd = open(datadir_path(mark, dir, MERGED_FILE), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
	          0600);
	if (fd < 0)
		return -errno;
	(void)close(fd);
	return 0;
}

/* ---- nodes whose hosts have not rejoined ---- */

static bool has_rejoined_restored_cluster(const struct host *h)
{
	glob_t files = list_moved(h, HOST_NODES_DIR ".left-*/" HOST_RESTORED_FILE);
	const bool has_file = files.gl_pathc > 0;

	globfree(&files);
	return has_file;
}

/* Read this host's last roster of the cluster `origin`. It is empty if there is none. */
static void read_former_roster(const struct host *h, const struct roster_origin *origin,
                               struct roster *former)
{
	glob_t dirs = list_moved(h, HOST_TLS_DIR ".left-*");

	*former = (struct roster){0};
	for (size_t i = dirs.gl_pathc; i-- > 0;) {
		struct roster_origin own;

		if (host_files_read_roster(dirs.gl_pathv[i], former, &(struct rfs_err){0}) != 0)
			continue;
		own = authority_identify(former);
		if (strcmp(own.cluster, origin->cluster) == 0 &&
		    own.cluster_id == origin->cluster_id)
			break;
		roster_free(former);
		*former = (struct roster){0};
	}
	globfree(&dirs);
}

static bool has_node_at(const struct roster *r, const char *address)
{
	for (const struct roster_host *n = r->hosts; n < r->hosts + r->n_hosts; n++)
		if (n->node_id != 0 && strcmp(n->address, address) == 0)
			return true;
	return false;
}

void before_restore_list_nodes(const struct host *h, struct former_nodes *list)
{
	struct roster current, former;
	char dir[PATH_MAX];

	list->n = 0;
	if (!has_rejoined_restored_cluster(h) ||
	    host_files_read_roster(host_data_path(h, HOST_TLS_DIR, dir), &current,
	                           &(struct rfs_err){0}) != 0)
		return;
	read_former_roster(h, &current.restored, &former);
	for (size_t i = 0; i < former.n_hosts && list->n < CONFIG_NODES_MAX; i++) {
		const struct roster_host *old = &former.hosts[i];
		struct former_node node = {.at.id = old->node_id, .role = roster_role_of_node(old)};

		if (old->node_id == 0 || has_node_at(&current, old->address) ||
		    config_parse_endpoint(old->address, node.at.host, &node.at.port) != 0)
			continue;
		memcpy(node.name, old->name, sizeof(node.name));
		list->at[list->n++] = node;
	}
	roster_free(&former);
	roster_free(&current);
}

/* A node of the former cluster and this host reject each other's certificates. */
static void take_answer(struct former_node *node, const struct survey_node *answer)
{
	switch (survey_sign_of(answer)) {
	case SIGN_REJECTS: node->state = FORMER_RUNS; break;
	case SIGN_ANSWERS: /* a node of the restored cluster */
	case SIGN_PORT_CLOSED: node->state = FORMER_STOPPED; break;
	case SIGN_STALLS:
	case SIGN_HANGS_UP:
	case SIGN_NONE: break;
	}
}

void before_restore_probe_nodes(const struct host *h, struct former_nodes *list)
{
	struct cluster *c = list->n > 0 ? host_connect(h, NULL) : NULL;
	const struct survey *s;

	if (c == NULL)
		return;
	c->n_nodes = list->n;
	for (size_t i = 0; i < list->n; i++) {
		c->nodes[i] = list->at[i].at;
		c->nodes[i].id = 0; /* the restored cluster may use the same ids */
	}
	s = cluster_survey(c, PROBE_MS, PROBE_MS);
	for (struct former_node *node = list->at; node < list->at + list->n; node++)
		for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
			if (config_same_address(&n->at, &node->at))
				take_answer(node, n);
	host_disconnect(h, c);
}
