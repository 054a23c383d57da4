/* Record the settings with which a node was started, to notice later changes of the cluster
 * file. raftd-N.settings has a line "key = value" for each setting. It does not contain the
 * members, because those are in the log. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../base/log.h"
#include "../../base/mem.h"
#include "cluster.h"

static void put_id(struct buf *b, const char *key, uint32_t id)
{
	if (id == CONFIG_NO_ID)
		buf_printf(b, "%s = default\n", key);
	else
		buf_printf(b, "%s = %" PRIu32 "\n", key, id);
}

static void put_settings(const struct config *c, raft_id id, struct buf *b)
{
	const struct config_node *node = config_node_by_id(c, id);

	buf_printf(b, "cluster.name = %s\n", c->name);
	if (node != NULL)
		buf_printf(b, "node.address = %s port %u\n", node->host, node->port);
	if (node != NULL && node->listen_port != 0)
		buf_printf(b, "node.listen = %s port %u\n", node->listen_host, node->listen_port);
	buf_printf(b, "cluster.protocol_version_max = %" PRIu32 "\n", c->protocol_version_max);
	buf_printf(b, "cluster.quota_bytes = %" PRIu64 "\n", c->quota_bytes);
	buf_printf(b, "cluster.check_interval_s = %" PRIu32 "\n", c->check_interval_s);
	buf_printf(b, "raft.election_timeout_ms = %" PRIu32 " to %" PRIu32 "\n", c->election_min_ms,
	           c->election_max_ms);
	buf_printf(b, "raft.heartbeat_interval_ms = %" PRIu32 "\n", c->heartbeat_ms);
	buf_printf(b, "client.session_timeout_ms = %" PRIu32 "\n", c->session_timeout_ms);
	buf_printf(b, "log.keep_bytes = %" PRIu64 "\n", c->keep_bytes);
	buf_printf(b, "log.keep_entries = %" PRIu64 "\n", c->keep_entries);
	buf_printf(b, "api.key_mode = %04" PRIo32 "\n", c->key_mode);
	put_id(b, "api.key_uid", c->key_uid);
	put_id(b, "api.key_gid", c->key_gid);
	buf_printf(b, "api.events_bytes = %" PRIu64 "\n", c->events_bytes);
	buf_printf(b, "debug.allow_suspend = %s\n", c->allow_suspend ? "true" : "false");
	if (node != NULL && node->metrics_port != 0)
		buf_printf(b, "node.metrics = %s:%u\n", node->metrics_host, node->metrics_port);
	else
		buf_printf(b, "node.metrics = none\n");
	if (node != NULL && node->api_port != 0)
		buf_printf(b, "node.api = %s:%u\n", node->api_host, node->api_port);
	else
		buf_printf(b, "node.api = none\n");
	buf_printf(b, "tls.mode = %s\n",
	           !c->tls.on        ? "none"
	           : c->tls.optional ? "optional"
	                             : "required");
	buf_printf(b, "tls.ca = %s\ntls.cert = %s\ntls.key = %s\n", c->tls.ca, c->tls.cert,
	           c->tls.key);
}

/* This does not use c->cfg: the cluster file may have changed since this process read it, and the
 * node that is being started reads it now. */
void settings_record(const struct local_cluster *c, raft_id id)
{
	struct config *now = mem_zalloc(sizeof(*now));
	char path[CLUSTER_PATH_MAX], temporary[PATH_MAX];
	struct rfs_err err = {0};
	SCOPED(buf_free) struct buf text = {0};
	FILE *f;

	local_path(c, "raftd", id, "settings", path);
	if (config_load(now, c->file, &err) == 0)
		put_settings(now, id, &text);
	f = fsdir_new_file(path, temporary, &err);
	if (f != NULL)
		(void)fwrite(text.data, 1, text.len, f);
	if (f == NULL || fsdir_finish_file(f, temporary, path, 0, &err) != 0)
		log_warn("%s", err.msg);
	free(now);
}

/* Whether a line of put_settings() has a setting that must be the same on all nodes. */
static bool is_shared_setting(const char *line)
{
	return text_has_prefix(line, "cluster.name =") || text_has_prefix(line, "tls.mode =") ||
	       text_has_prefix(line, "node.address =");
}

bool settings_changed(const struct local_cluster *c, raft_id id, struct buf *changed)
{
	char path[CLUSTER_PATH_MAX], was[CONFIG_PATH_MAX * 4] = "\n", *line, *end;
	bool has_shared = false;
	SCOPED(buf_free) struct buf now = {0};

	local_path(c, "raftd", id, "settings", path);
	if (files_read_start(path, was + 1, sizeof(was) - 1) <= 0)
		return false; /* the node was not started by raftctl */
	buf_put_u8(&now, '\n');
	put_settings(&c->cfg, id, &now);
	/* Search for each setting with the newlines around it, to match only whole lines. */
	for (line = (char *)now.data; (end = strchr(line + 1, '\n')) != NULL; line = end) {
		if (memmem(was, strlen(was), line, (size_t)(end + 1 - line)) != NULL)
			continue;
		buf_printf(changed, "%s%.*s", changed->len > 0 ? ", " : "", (int)(end - line - 1),
		           line + 1);
		has_shared |= is_shared_setting(line + 1);
	}
	return has_shared;
}
