/* Lists the hosts whose node or mount runs an older release than this raftctl. */
#include "old_hosts.h"

#include <string.h>
#include "../base/log.h"
#include "../base/minmax.h"
#include "../base/text.h"
#include "../status/facts.h"
#include "../wire/old_cluster.h"

static bool is_older_release(const char *release)
{
	return strverscmp(release, RAFTFS_VERSION) < 0;
}

/* Append "HOST (PROGRAM, RELEASE)" to the list. `program` is a text such as "node 2", or a mount point. An empty
 * `release` is omitted. If `program` is empty too, only the host is appended. */
static void add_host(struct host_names *names, const char *host, const char *program,
                     const char *release)
{
	struct buf *text = &names->text;

	if (++names->n > OLD_HOSTS_NAMED_MAX) {
		if (names->n > OLD_HOSTS_NAMED_MAX + 1)
			text->len = names->named_bytes;
		names->named_bytes = text->len;
		buf_printf(text, ", and %zu more", names->n - OLD_HOSTS_NAMED_MAX);
		return;
	}
	buf_printf(text, "%s", names->n > 1 ? ", " : "");
	text_put_escaped(text, host, strlen(host));
	buf_printf(text, "%s", program[0] != '\0' ? " (" : "");
	text_put_escaped(text, program, strlen(program));
	buf_printf(text, "%s", release[0] != '\0' ? ", " : "");
	text_put_escaped(text, release, strlen(release));
	buf_printf(text, "%s", program[0] != '\0' ? ")" : "");
}

void old_hosts_add_nodes(struct old_hosts *o, const struct survey *s, raft_id own_id)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n_nodes = survey_sort_nodes(s, nodes);

	for (size_t i = 0; i < n_nodes; i++) {
		const struct survey_node *n = nodes[i];
		const char *name = survey_name_of(s, n->at.id);
		char node[32];

		if (n->at.id == own_id || (n->reachable && !is_older_release(n->status.version)))
			continue;
		(void)snprintf(node, sizeof(node), "node %llu", ull(n->at.id));
		add_host(n->reachable ? &o->older : &o->unknown,
		         name[0] != '\0' ? name : n->at.host, node,
		         n->reachable ? n->status.version : "");
	}
}

/* Returns the node that runs on `host`, or NULL if there is none. */
static const struct survey_node *find_node_on(const struct survey *s, const char *host)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && strcmp(survey_name_of(s, n->at.id), host) == 0)
			return n;
	return NULL;
}

void old_hosts_add_mounts(struct old_hosts *o, const struct survey *s,
                          const struct mount_list *mounts,
                          bool (*is_own)(const struct wire_mount *m, const void *ctx),
                          const void *ctx)
{
	/* The mount that was added last, to avoid naming its host twice. `mounts` is sorted by host, so the mounts of
	 * one host are adjacent. */
	const struct wire_mount *added = NULL;

	for (size_t i = 0; i < mounts->n; i++) {
		const struct wire_mount *m = &mounts->at[i];
		const struct survey_node *node = find_node_on(s, m->host);

		if (is_own(m, ctx) ||
		    (node != NULL && node->reachable && is_older_release(node->status.version)) ||
		    (added != NULL && strcmp(added->host, m->host) == 0 &&
		     strcmp(added->hostname, m->hostname) == 0))
			continue;
		/* If the mount no longer runs, its host may have been upgraded since the mount's last report. So the
		 * host's release is treated as unknown. */
		if (mount_is_running(m) && is_older_release(m->version))
			add_host(&o->older, m->host, m->mount_point, m->version);
		else if (node == NULL && is_older_release(m->version))
			add_host(&o->unknown, m->host, "", "");
		else
			continue;
		added = m;
	}
}

void old_hosts_free(struct old_hosts *o)
{
	buf_free(&o->older.text);
	buf_free(&o->unknown.text);
}

/* Two cases do not block an upgrade. An old node does not if the cluster uses FS_VERSION_MIN, because the cluster already
 * refuses it. A low protocol version does not if all nodes run this release, because they raise it by themselves. */
int old_hosts_check_nodes(const struct survey *s, struct rfs_err *err)
{
	const struct survey_node *refusing = NULL;
	uint32_t version = 0;
	bool has_older_node = false;

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (n->reachable) {
			has_older_node |= is_older_release(n->status.version);
			version = (uint32_t)max_u64(version, n->status.protocol_version);
		} else if (!n->hidden && n->err.code == RFS_EVERSION) {
			refusing = n;
		}
	}
	if (version >= FS_VERSION_MIN)
		return 0;
	if (refusing != NULL)
		return rfs_err_set(err, RFS_EVERSION, "node %llu: %s", ull(refusing->at.id),
		                   refusing->err.msg);
	if (has_older_node)
		return rfs_err_set(err, RFS_EVERSION, OLD_CLUSTER_FORMAT, version, FS_VERSION_MIN);
	return 0;
}

int old_hosts_check_mounts(const struct mount_list *mounts, struct rfs_err *err)
{
	struct host_names names = {0};

	for (size_t i = 0; i < mounts->n; i++) {
		const struct wire_mount *m = &mounts->at[i];

		if (mount_is_running(m) && strverscmp(m->version, FS_RELEASE_MIN) < 0)
			add_host(&names, m->host, m->mount_point, m->version);
	}
	if (names.n == 0)
		return 0;
	(void)rfs_err_set(err, RFS_EVERSION,
	                  "this release cannot serve the mounts of a release before " FS_RELEASE_MIN
	                  ". First upgrade these to " FS_RELEASE_MIN ", or unmount them: %s",
	                  (const char *)names.text.data);
	buf_free(&names.text);
	return RFS_EVERSION;
}
