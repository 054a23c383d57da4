/* Runs 'raftctl init --restore'. Without that option, raftctl runs init itself. */
#include <unistd.h>
#include "../../backup/backup_input.h"
#include "../../datadir/restore.h"
#include "../../host/setup/host_keys.h"
#include "../../host/setup/host_setup.h"
#include "../host/on_host.h"
#include "run.h"

static int restore_data(const struct host *h, void *ctl, struct rfs_err *err)
{
	static struct config cfg;
	static struct roster former;
	const char *backup = h->choices.backup;
	char file[PATH_MAX], dir[PATH_MAX];
	struct backup_input in;
	struct backup_info info;
	int rc;

	if (access(host_node_path(h, dir), F_OK) == 0)
		return 0;
	if (config_load(&cfg, host_config_path(h, HOST_CLUSTER_FILE, file), err) != 0 ||
	    backup_input_open(&in, ctl_backup_request(ctl, backup, BACKUP_TO_RESTORE), err) != 0 ||
	    backup_input_close(
	            &in, datadir_restore(dir, in.file, in.path, &cfg, h->id, &info, &former, err),
	            err) != 0)
		return err->code;
	rc = host_keys_note_restore(h, &former, info.pos.index, err);
	roster_free(&former);
	if (rc != 0)
		return rc;
	dialog_report(h->dialog, "restored the files from %s", in.path);
	dialog_report(h->dialog, "certificates of the old cluster are not valid here: run 'raftctl "
	                         "rejoin' on its hosts, which saves any newer data, "
	                         "and run 'raftctl cert create' again for its services");
	return 0;
}

static int init_from_backup(struct ctl *ctl, struct host *h, struct rfs_err *err)
{
	return host_init(h, err, restore_data, ctl);
}

int run_init(struct ctl *ctl)
{
	return ctl_run_on_host(ctl, init_from_backup);
}
