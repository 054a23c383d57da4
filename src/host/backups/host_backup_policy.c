/* Fetches, saves and changes the cluster's settings for daily backups. */
#include "host_backup_policy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../cluster/cluster.h"
#include "../state/host_cluster.h"

#define REFRESH_MS 2000u

bool host_policy_load(const struct host *h, struct backup_policy *policy)
{
	char path[PATH_MAX];

	*policy = (struct backup_policy){.keep = BACKUP_DEFAULT_KEEP};
	return backup_policy_load(policy, host_config_path(h, BACKUP_POLICY_FILE, path));
}

/* Save a local copy of the cluster's backup settings. If it cannot be written, for example on a full disk, delete the
 * outdated copy. */
static void save_policy(const struct host *h, const struct backup_policy *policy)
{
	char *text = backup_policy_format(policy), path[PATH_MAX];
	struct rfs_err ignored = {0};

	if (host_write_file(host_config_path(h, BACKUP_POLICY_FILE, path), text, &ignored) != 0)
		(void)unlink(path);
	free(text);
}

/* Send `op` to the cluster, and append the data of the reply to `answer`, which may be NULL. */
static int call_cluster(const struct host *h, uint64_t timeout_ms, const struct fs_op *op,
                        struct buf *answer, struct rfs_err *err)
{
	struct cluster *client = host_connect(h, err);
	struct fs_result result;
	int rc;

	if (client == NULL)
		return err->code;
	client->timeout_ms = timeout_ms;
	rc = cluster_ask(client, op, &result);
	if (rc == 0 && answer != NULL)
		buf_put(answer, result.data, result.data_len);
	host_disconnect(h, client);
	return rc == 0 ? 0 : rfs_err_set(err, rc, "%s", rfs_strerror(rc));
}

int host_policy_fetch(const struct host *h, uint64_t timeout_ms, struct backup_policy *policy,
                      struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};
	int rc = call_cluster(h, timeout_ms, &(struct fs_op){.kind = FS_OP_BACKUP_POLICY_GET},
	                      &text, err);

	if (rc == 0)
		rc = backup_policy_parse(policy, text.data, text.len)
		             ? 0
		             : rfs_err_set(err, RFS_EVERSION, "their format is unknown");
	if (rc != 0)
		return rfs_err_prefix(err, "cannot read the cluster's backup settings");
	*err = (struct rfs_err){0};
	save_policy(h, policy);
	return 0;
}

bool host_policy_refresh(const struct host *h, struct backup_policy *policy)
{
	const bool was_saved = host_policy_load(h, policy);
	struct rfs_err ignored = {0};

	return host_policy_fetch(h, h->state == HOST_UNFINISHED ? h->timeout_ms : REFRESH_MS,
	                         policy, &ignored) == 0 ||
	       was_saved;
}

int host_policy_publish(const struct host *h, const struct backup_policy *policy,
                        struct rfs_err *err)
{
	char *text = backup_policy_format(policy);
	struct fs_op op = {FS_OP_BACKUP_POLICY_SET, .write.data = text};
	int rc;

	if (text == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "--encrypt-to: the keys must be UTF-8");
	op.write.data_len = (uint32_t)strlen(text);
	rc = op.write.data_len <= FS_BACKUP_POLICY_BYTES_MAX
	             ? call_cluster(h, h->timeout_ms, &op, NULL, err)
	             : rfs_err_set(err, RFS_ECONFIG, "too many keys");
	free(text);
	if (rc != 0)
		return rfs_err_prefix(err, "cannot change the cluster's backup settings");
	save_policy(h, policy);
	return 0;
}
