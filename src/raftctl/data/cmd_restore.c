/* restore BACKUP: create a data directory from a backup. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../../datadir/paths.h"
#include "../../datadir/restore.h"
#include "../core/output.h"
#include "backup_input.h"

struct restoring {
	struct config config;
	const struct config_node *node; /* the node to create */
	char dir[CONFIG_PATH_MAX];      /* data directory of that node */
	struct backup_info info;
};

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
	if (dir == NULL &&
	    !datadir_of_node(r->dir, sizeof(r->dir), r->config.data_directory, r->node->id))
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
	const struct backup_info *info = &r->info;
	uint64_t id = r->node->id;
	char digest[17];

	(void)snprintf(digest, sizeof(digest), "%016" PRIx64, info->digest);
	if (ctl->args.json) {
		ctl_json_print(json_pack("{s:s, s:s, s:I, s:I, s:s, s:I}", "data_dir", r->dir,
		                         "cluster", r->config.name, "id", (json_int_t)id, "index",
		                         (json_int_t)info->pos.index, "digest", digest, "inodes",
		                         (json_int_t)info->inodes));
		return;
	}
	text_print(stdout,
	           "%s: cluster %s, node %" PRIu64 ", state of index %" PRIu64
	           ", digest %s, %" PRIu64 " inodes\n",
	           r->dir, r->config.name, id, info->pos.index, digest, info->inodes);
	text_print(stdout,
	           "The new cluster has only this node. Start it, then start each other node "
	           "with --rebuild:\n  raftd --cluster %s --id %" PRIu64
	           "\n  raftd --cluster %s --id N --rebuild\n",
	           r->config.path, id, r->config.path);
}

static int restore_run(struct ctl *ctl)
{
	static struct restoring r;
	struct backup_input in;
	struct rfs_err err = {0};

	r = (struct restoring){0};
	if (parse_options(ctl, &r, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (backup_input_open(&in, ctl, ctl->args.operands[0], &err) != 0 ||
	    backup_input_close(
	            &in,
	            datadir_restore(r.dir, in.file, in.path, &r.config, r.node->id, &r.info, &err),
	            &err) != 0)
		return ctl_error(ctl, CTL_NO, "nothing was restored: %s", err.msg);
	print_restored(ctl, &r);
	return CTL_DONE;
}

static const struct ctl_option options[] = {
        {"data-dir", "DIR", "the directory to create (default: data_directory/N)"},
        {"id", "N", "the id of the node to create, as in the cluster file"},
        BACKUP_OPTION_IDENTITY,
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
        "Versions and inode numbers continue at the date in microseconds, so that none is used\n"
        "twice.\n"
        "\n" BACKUP_INPUT_HELP "\n"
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
        .operands = "BACKUP",
        .summary = "create a new cluster from a backup",
        .details = details,
        .ignores = CTL_OPTIONS_CONNECTION,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .offline = true,
        .run = restore_run,
};
