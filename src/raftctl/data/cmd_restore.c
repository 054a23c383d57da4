/* restore FILE: create a data directory from a backup.
 *
 * The files are exactly those of the backup, in a new epoch (new_epoch.h). The new cluster has one
 * voter instead of all nodes in the cluster file. Otherwise two directories that were restored from
 * different backups could form one cluster. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../store/snapshot.h"
#include "../core/output.h"
#include "../../datadir/backup_file.h"
#include "../../datadir/new_epoch.h"

#define SEGMENT_BYTES (16u << 20)

struct restoring {
	const char *backup;
	FILE *file; /* the open backup */
	struct config config;
	const struct config_node *node; /* the node to create */
	char dir[CONFIG_PATH_MAX];      /* data directory of that node */
	struct store_snapshot_info info;
};

/* ---- the log ---- */

/* The backup may list hosts that were revoked later. So delete its roster. The new leader then
 * begins with the roster on its own disk, and with a new authority. */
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

/* Create the log of the new node, which is the only voter, and let the state `s` continue there. */
static int write_log(const struct restoring *r, const char *dir, struct store *s,
                     struct rfs_err *err)
{
	raft_id id = r->node->id;
	struct wal_opts opts = {
	        .identity = {.node_id = id, .incarnation = clock_random_u64()},
	        .segment_bytes = SEGMENT_BYTES,
	};
	struct raft_conf conf = {.n_voters = 1, .voters = {id}};
	char address[CTL_ADDRESS_BYTES];
	struct wal_recovered rec;
	struct wal *wal;
	int rc;

	config_format_endpoint(r->node->host, r->node->port, address, sizeof(address));
	if (!raft_conf_set_member(&conf, id, address, false) ||
	    !raft_conf_set_incarnation(&conf, id, opts.identity.incarnation))
		return rfs_err_set(err, -EINVAL, "the address %s is too long", address);
	_Static_assert(sizeof(opts.identity.cluster) >= sizeof(r->config.name), "cluster name");
	memcpy(opts.identity.cluster, r->config.name, sizeof(r->config.name));
	rc = wal_open(&wal, dir, &opts, &rec, err);
	if (rc != 0)
		return rc;
	rc = delete_restored_roster(s, err);
	if (rc == 0)
		rc = new_epoch_write(s, wal, r->info.pos.term + 1, &conf, err);
	wal_close(wal);
	return rc;
}

/* ---- the data directory ---- */

static int fill_directory(struct restoring *r, const char *dir, struct rfs_err *err)
{
	const struct store_opts opts = {0};
	char store_dir[CONFIG_PATH_MAX + 32], wal_dir[CONFIG_PATH_MAX + 32];
	struct store *s = NULL;
	int rc;

	(void)snprintf(store_dir, sizeof(store_dir), "%s/store", dir);
	(void)snprintf(wal_dir, sizeof(wal_dir), "%s/wal", dir);
	rc = backup_import(r->file, r->backup, "restore", store_dir, &r->info, err);
	if (rc == 0)
		rc = store_open(&s, store_dir, &opts, err);
	if (rc != 0)
		return rc;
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

/* The backup is opened first, because the user of raftd may not be allowed to read it. */
static int restore_backup(struct restoring *r, struct rfs_err *err)
{
	int rc;

	r->file = backup_open(r->backup, err);
	if (r->file == NULL)
		return err->code;
	rc = new_epoch_as_owner(r->dir, make_directory, r, err);
	(void)fclose(r->file);
	return rc;
}

int ctl_restore_node(const char *backup, const char *cluster_file, raft_id id, const char *dir,
                     struct rfs_err *err)
{
	static struct restoring r;

	r = (struct restoring){.backup = backup};
	(void)snprintf(r.dir, sizeof(r.dir), "%s", dir);
	if (config_load(&r.config, cluster_file, err) != 0)
		return err->code;
	r.node = config_node_by_id(&r.config, id);
	if (r.node == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "%s has no node %" PRIu64, cluster_file, id);
	return restore_backup(&r, err);
}

/* ---- the command ---- */

/* Choose the node to create, and find its directory. */
static int parse_options(const struct ctl *ctl, struct restoring *r, struct rfs_err *err)
{
	const char *id_text = ctl_args_option(&ctl->args, "id");
	const char *dir = ctl_args_option(&ctl->args, "data-dir");
	char path[CONFIG_PATH_MAX];
	raft_id id;

	if (config_find(ctl->args.cluster, path, err) != 0 ||
	    config_load(&r->config, path, err) != 0)
		return err->code;
	if (id_text != NULL)
		r->node = ctl_parse_id(id_text, &id) ? config_node_by_id(&r->config, id) : NULL;
	else if (r->config.n_nodes == 1 || r->config.own_id != 0)
		r->node = &r->config.nodes[0];
	else
		return rfs_err_set(err, -EINVAL,
		                   "restore: %s has several nodes. Choose one with --id N", path);
	if (r->node == NULL)
		return rfs_err_set(err, -EINVAL, "restore: --id %s: %s has no such node", id_text,
		                   path);
	if (dir == NULL && snprintf(r->dir, sizeof(r->dir), "%s/%" PRIu64, r->config.data_directory,
	                            r->node->id) >= CONFIG_PATH_MAX)
		return rfs_err_set(err, -ENAMETOOLONG,
		                   "the path of the data directory is too long");
	if (dir != NULL && config_absolute(dir, r->dir, err) != 0)
		return err->code;
	for (size_t n = strlen(r->dir); n > 0 && r->dir[n - 1] == '/'; n--)
		r->dir[n - 1] = '\0';
	return r->dir[0] != '\0'
	               ? 0
	               : rfs_err_set(err, -EINVAL, "--data-dir: cannot be the root directory");
}

static void print_restored(const struct ctl *ctl, const struct restoring *r)
{
	const struct store_snapshot_info *info = &r->info;
	uint64_t id = r->node->id;
	char digest[17];

	(void)snprintf(digest, sizeof(digest), "%016" PRIx64, info->digest);
	if (ctl->args.json) {
		ctl_json_print(json_pack("{s:s, s:s, s:I, s:I, s:s, s:I}", "data_dir", r->dir,
		                         "cluster", r->config.name, "id", (json_int_t)id, "index",
		                         (json_int_t)info->pos.index, "digest", digest, "inodes",
		                         (json_int_t)info->counts.inodes));
		return;
	}
	text_print(stdout,
	           "%s: cluster %s, node %" PRIu64 ", state of index %" PRIu64
	           ", digest %s, %" PRIu64 " inodes\n",
	           r->dir, r->config.name, id, info->pos.index, digest, info->counts.inodes);
	text_print(stdout,
	           "The new cluster has only this node. Start it, then start each other node "
	           "with --rebuild:\n  raftd --cluster %s --id %" PRIu64
	           "\n  raftd --cluster %s --id N --rebuild\n",
	           r->config.path, id, r->config.path);
}

static int restore_run(struct ctl *ctl)
{
	static struct restoring r;
	struct rfs_err err = {0};

	r = (struct restoring){.backup = ctl->args.operands[0]};
	if (parse_options(ctl, &r, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (restore_backup(&r, &err) != 0)
		return ctl_error(ctl, CTL_NO, "nothing was restored: %s", err.msg);
	print_restored(ctl, &r);
	return CTL_DONE;
}

static const struct ctl_option options[] = {
        {"data-dir", "DIR", "the directory to create (default: data_directory/N)"},
        {"id", "N", "the id of the node to create, as in the cluster file"},
        {0},
};

static const char details[] =
        "  raftctl restore backup --cluster cluster.toml --id 1\n"
        "  raftd --cluster cluster.toml --id 1              (host 1)\n"
        "  raftd --cluster cluster.toml --id 2 --rebuild    (host 2, then 3)\n"
        "\n"
        "Creates the data directory of a new cluster from a file that 'raftctl backup' wrote.\n"
        "The new cluster has the files of the backup, but not its members and sessions. It\n"
        "starts with one node. The other nodes join it when they are started with --rebuild.\n"
        "\n"
        "If the old cluster still runs, give the new one another name in the cluster file.\n"
        "\n"
        "The data directory must be empty or not exist. If anything fails, nothing is\n"
        "created. If root runs this command, the files belong to the owner of the parent\n"
        "directory, who must be the user that runs raftd.\n"
        "\n"
        "Exit codes: 0 restored; 1 not restored (the backup is damaged, the directory is in\n"
        "use, no space); 2 wrong usage or configuration.\n";

const struct ctl_command cmd_restore = {
        .name = "restore",
        .operands = "FILE",
        .summary = "create a new cluster from a backup",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .offline = true,
        .run = restore_run,
};
