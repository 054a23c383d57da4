/* Runs 'raftctl restore'. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../../base/sentence.h"
#include "../../datadir/paths.h"
#include "../../datadir/placement.h"
#include "../../datadir/restore.h"
#include "../core/backup_options.h"
#include "../core/offer.h"
#include "../core/output.h"
#include "run.h"

struct restoring {
	struct config config;
	const struct config_node *node; /* the node whose data is created from the backup */
	char dir[CONFIG_PATH_MAX];      /* the data directory to create for the node */
	struct backup_info info;
};

/* Choose the node whose data is to be restored, and find the path of its data directory. */
static int parse_options(const struct ctl *ctl, struct restoring *r, struct rfs_err *err)
{
	const char *id_text = ctl_args_option(&ctl->args, OPT_ID);
	const char *dir = ctl_args_option(&ctl->args, OPT_DATA_DIR);
	char path[CONFIG_PATH_MAX];
	raft_id id;

	if (config_find(ctl->args.target.file, path, err) != 0 ||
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
	if (dir == NULL && datadir_settle_placement(&r->config, r->node->id, err) != 0)
		return err->code;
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

	if (ctl->args.json) {
		json_t *facts =
		        json_pack("{s:s, s:I, s:I, s:o, s:I}", "cluster", r->config.name, "id",
		                  (json_int_t)id, "index", (json_int_t)info->pos.index, "digest",
		                  json_sprintf("%016" PRIx64, info->digest), "inodes",
		                  (json_int_t)info->inodes);

		ctl_json_print(ctl_json_with_path("data_dir", r->dir, facts));
		return;
	}
	text_print(stdout,
	           "%s: cluster %s, node %" PRIu64 ", state of index %" PRIu64
	           ", digest %016" PRIx64 ", %" PRIu64 " inodes\n",
	           sentence_first_name(r->dir).text, r->config.name, id, info->pos.index,
	           info->digest, info->inodes);
	offer_print(stdout,
	            SHELL_LINE("raftd", "--cluster", r->config.path, "--id", shell_number(id).text)
	                    .text,
	            "The new cluster has only this node. To start it");
	offer_print(stdout,
	            SHELL_LINE("raftd", "--cluster", r->config.path, "--id", "N", "--rebuild").text,
	            "Then start each of the other nodes with --rebuild");
}

int run_restore(struct ctl *ctl)
{
	static struct restoring r;
	struct backup_input in;
	struct rfs_err err = {0};

	r = (struct restoring){0};
	if (parse_options(ctl, &r, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "%s", err.msg);
	if (backup_input_open(&in,
	                      ctl_backup_request(ctl, ctl->args.operands[0], BACKUP_TO_RESTORE),
	                      &err) != 0 ||
	    backup_input_close(&in,
	                       datadir_restore(r.dir, in.file, in.path, &r.config, r.node->id,
	                                       &r.info, NULL, &err),
	                       &err) != 0)
		return ctl_error(ctl,
		                 (err.code == RFS_ECONFIG && in.has_older) ||
		                                 (in.is_encrypted &&
		                                  (in.file == NULL || in.age_err.code != 0))
		                         ? ctl_exit_of(err.code)
		                         : CTL_NO,
		                 "nothing was restored: %s", err.msg);
	print_restored(ctl, &r);
	return CTL_DONE;
}
