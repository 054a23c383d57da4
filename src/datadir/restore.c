/* Creates a data directory from a backup. */
#include "restore.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fsdir.h"
#include "new_epoch.h"
#include "paths.h"

#define SEGMENT_BYTES (16u << 20)

struct restoring {
	const char *backup;
	FILE *file; /* the open backup */
	const struct config *config;
	const struct config_node *node; /* the node to create */
	const char *dir;                /* data directory of that node */
	struct backup_info *info;
	struct roster *former;
};

/* ---- the log ---- */

/* Delete the roster of certificates that came with the backup, because it may list hosts that were revoked since. The
 * new leader then starts from the roster file of its own host, with a new certificate authority. */
static int delete_restored_roster(struct store *s, struct rfs_err *err)
{
	const struct store_roster roster = store_get_roster(s);
	const struct fs_op op = {.kind = FS_OP_ROSTER_SET, .roster.old_hash = roster.hash};
	const struct store_cmd cmd = {.time_ns = clock_real_ns(), .op = &op};
	struct raft_pos pos = store_applied(s);
	struct fs_result result;

	pos.index++;
	return roster.len > 0 ? store_apply(s, pos, &cmd, &result, err) : 0;
}

/* Create the log of the new node, which is the only voter. Advance the applied index of the restored store `s` to the
 * beginning of that log. */
static int write_log(const struct restoring *r, const char *dir, struct store *s,
                     struct rfs_err *err)
{
	raft_id id = r->node->id;
	struct wal_opts opts = {
	        .identity = {.node_id = id, .incarnation = clock_random_u64()},
	        .segment_bytes = SEGMENT_BYTES,
	};
	struct raft_conf conf = {.n_voters = 1, .voters = {id}};
	char address[CONFIG_HOST_MAX + 16];
	struct wal_recovered rec;
	struct wal *wal;
	int rc;

	config_format_endpoint(r->node->host, r->node->port, address, sizeof(address));
	if (!raft_conf_set_member(&conf, id, address, false) ||
	    !raft_conf_set_incarnation(&conf, id, opts.identity.incarnation))
		return rfs_err_set(err, -EINVAL, "the address %s is too long", address);
	static_assert(sizeof(opts.identity.cluster) >= sizeof(r->config->name), "cluster name");
	memcpy(opts.identity.cluster, r->config->name, sizeof(r->config->name));
	rc = wal_open(&wal, dir, &opts, &rec, err);
	if (rc != 0)
		return rc;
	rc = delete_restored_roster(s, err);
	if (rc == 0)
		rc = new_epoch_write(s, wal,
		                     &(struct new_epoch){r->info->pos.term + 1, &conf,
		                                         clock_real_ns(),
		                                         .random = clock_random_u64()},
		                     err);
	wal_close(wal);
	return rc;
}

/* ---- the data directory ---- */

static int fill_directory(struct restoring *r, const char *dir, struct rfs_err *err)
{
	const struct store_opts opts = {0};
	char store_dir[DATADIR_PATH_MAX], wal_dir[DATADIR_PATH_MAX];
	struct store *s = NULL;
	int rc;

	(void)datadir_path(store_dir, dir, DATADIR_STORE);
	(void)datadir_path(wal_dir, dir, DATADIR_LOG);
	rc = backup_import(r->file, r->backup, "restore", store_dir, r->info, err);
	if (rc == 0)
		rc = store_open(&s, store_dir, &opts, err);
	if (rc != 0)
		return rc;
	if (r->former != NULL)
		(void)roster_decode(r->former, store_get_roster(s).data, store_get_roster(s).len,
		                    &(struct rfs_err){0});
	rc = write_log(r, wal_dir, s, err);
	store_close(s);
	return rc;
}

/* Create the data directory under another name, and rename it when it is complete. */
static int make_directory(void *restoring, struct rfs_err *err)
{
	struct restoring *r = restoring;
	char making[CONFIG_PATH_MAX + 16], parent[PATH_MAX];
	int rc;

	(void)snprintf(making, sizeof(making), "%s.restoring", r->dir);
	(void)fsdir_parent(r->dir, parent);
	if (rmdir(r->dir) != 0 && errno != ENOENT)
		return errno == ENOTEMPTY || errno == EEXIST
		               ? rfs_err_set(err, -EEXIST,
		                             "the directory %s is not empty. Restore into a new or "
		                             "empty directory",
		                             r->dir)
		               : rfs_err_set(err, -errno, "cannot create the data directory %s: %s",
		                             r->dir, rfs_strerror(-errno));
	rc = fsdir_make(parent, err);
	if (rc == 0 && ((rc = fsdir_remove_tree(making)) != 0 ||
	                (rc = mkdir(making, 0700) == 0 ? 0 : -errno) != 0))
		rc = rfs_err_set(err, rc, "%s: %s", making, rfs_strerror(rc));
	if (rc != 0)
		return rc;
	rc = fill_directory(r, making, err);
	if (rc == 0 && ((rc = fsdir_sync(making)) != 0 ||
	                (rc = rename(making, r->dir) == 0 ? fsdir_sync(parent) : -errno) != 0))
		rc = rfs_err_set(err, rc, "%s: %s", r->dir, rfs_strerror(rc));
	if (rc != 0)
		(void)fsdir_remove_tree(making);
	return rc;
}

int datadir_restore(const char *dir, FILE *file, const char *backup, const struct config *cfg,
                    raft_id id, struct backup_info *info, struct roster *former,
                    struct rfs_err *err)
{
	struct restoring r = {.backup = backup,
	                      .file = file,
	                      .config = cfg,
	                      .dir = dir,
	                      .info = info,
	                      .former = former};

	r.node = config_node_by_id(cfg, id);
	if (r.node == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "%s has no node %" PRIu64, cfg->path, id);
	if (r.node->is_witness)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "node %" PRIu64
		                   " is a witness, which stores no data. Restore another node",
		                   id);
	return new_epoch_as_owner(dir, make_directory, &r, err);
}
