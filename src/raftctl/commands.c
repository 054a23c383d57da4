/* The list of commands. Only this file knows all folders:
 *
 *   core/      what every command needs: the command line, the connection, the output
 *   process/   starts and supervises other programs
 *   keys/      reads and changes keys
 *   past/      the history: log, diff, undo and snapshots
 *   admin/     members, the leader, tokens, certificates and cluster files
 *   rights/    who may read and write where: rules and groups
 *   data/      copies of the data: backups, tar files, the directory of a stopped node
 *   local/     runs a whole cluster on this machine, for tests
 *   host/      sets up this host
 *   doctor/    checks this host
 *   shell/     reads commands line by line
 *   monitor/   shows the cluster on a screen
 *
 * A folder uses only folders above it in this list; scripts/layers.sh says which ones. */
#include <string.h>
#include "core/command.h"

/* keys/ */
extern const struct ctl_command cmd_set, cmd_setval, cmd_get, cmd_getval, cmd_delete, cmd_show,
        cmd_ls, cmd_watch, cmd_txn, cmd_hold, cmd_lock, cmd_quota, cmd_bench;
/* past/ */
extern const struct ctl_command cmd_log, cmd_diff, cmd_undo, cmd_revert, cmd_snapshot, cmd_history,
        cmd_destroy;
/* admin/ */
extern const struct ctl_command cmd_leader, cmd_getleader, cmd_status, cmd_member, cmd_transfer,
        cmd_suspend, cmd_token, cmd_cert, cmd_config;
/* rights/ */
extern const struct ctl_command cmd_access, cmd_group, cmd_whoami;
/* data/ */
extern const struct ctl_command cmd_backup, cmd_restore, cmd_check, cmd_recover, cmd_export,
        cmd_import;
/* host/ */
extern const struct ctl_command cmd_init, cmd_join, cmd_leave, cmd_rebuild, cmd_upgrade;
/* local/, doctor/, shell/ and monitor/ */
extern const struct ctl_command cmd_cluster, cmd_demo, cmd_doctor, cmd_shell, cmd_connect,
        cmd_monitor;

const struct ctl_command *const ctl_default_command = &cmd_shell;

/* In the order of --help and of the manual page. */
const struct ctl_command *const ctl_commands[] = {
        &cmd_init,      &cmd_join,    &cmd_leave,    &cmd_rebuild, &cmd_upgrade,  &cmd_set,
        &cmd_get,       &cmd_delete,  &cmd_show,     &cmd_ls,      &cmd_watch,    &cmd_txn,
        &cmd_hold,      &cmd_lock,    &cmd_quota,    &cmd_leader,  &cmd_status,   &cmd_doctor,
        &cmd_getleader, &cmd_setval,  &cmd_getval,   &cmd_member,  &cmd_transfer, &cmd_recover,
        &cmd_suspend,   &cmd_monitor, &cmd_cluster,  &cmd_demo,    &cmd_bench,    &cmd_backup,
        &cmd_restore,   &cmd_check,   &cmd_export,   &cmd_import,  &cmd_token,    &cmd_cert,
        &cmd_access,    &cmd_group,   &cmd_whoami,   &cmd_config,  &cmd_log,      &cmd_diff,
        &cmd_undo,      &cmd_revert,  &cmd_snapshot, &cmd_history, &cmd_destroy,  &cmd_connect,
        &cmd_shell,     NULL};

const struct ctl_command *ctl_command_by_name(const char *name)
{
	for (size_t i = 0; ctl_commands[i] != NULL; i++)
		if (strcmp(ctl_commands[i]->name, name) == 0)
			return ctl_commands[i];
	return NULL;
}
