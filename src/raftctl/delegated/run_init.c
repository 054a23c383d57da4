/* Runs 'raftctl init --restore'. Without that option, raftctl runs init itself. */
#include <unistd.h>
#include "../../datadir/restore.h"
#include "../core/backup_options.h"
#include "../host/cmd_init.h"
#include "../../host/programs/host_command.h"
#include "run.h"

static int restore_data(const struct host *h, struct rfs_err *err)
{
	static struct config cfg;
	const char *backup = host_option(h, OPT_RESTORE);
	char file[PATH_MAX], dir[PATH_MAX];
	struct backup_input in;
	struct backup_info info;

	if (access(host_node_path(h, dir), F_OK) == 0)
		return 0;
	if (config_load(&cfg, host_config_path(h, HOST_CLUSTER_FILE, file), err) != 0 ||
	    backup_input_open(&in, ctl_backup_request(h->ctl, backup, BACKUP_TO_RESTORE), err) != 0 ||
	    backup_input_close(&in, datadir_restore(dir, in.file, in.path, &cfg, h->id, &info, err),
	                       err) != 0)
		return err->code;
	host_print_step("restored the files from %s", in.path);
	if (rclone_is_remote(backup))
		host_print_step("this host does not copy its own backups yet. Run: raftctl backups "
		                "on --copy-to NAME:PATH");
	host_print_step("certificates of the old cluster are not valid here: join its hosts again, "
	                "and run 'raftctl cert create' again for its services");
	return 0;
}

static int init_from_backup(struct host *h, struct rfs_err *err)
{
	return init_host(h, restore_data, err);
}

int run_init(struct ctl *ctl)
{
	return host_run_command(ctl, init_from_backup);
}
