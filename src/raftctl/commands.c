/* The list of commands. To add one, write cmd_NAME.c and name it here and in commands.h. */
#include <string.h>
#include "commands.h"

const struct ctl_command *const ctl_commands[] = {
        &cmd_init,      &cmd_join,    &cmd_leave,   &cmd_rebuild, &cmd_upgrade,  &cmd_set,
        &cmd_get,       &cmd_delete,  &cmd_show,    &cmd_ls,      &cmd_watch,    &cmd_txn,
        &cmd_hold,      &cmd_lock,    &cmd_quota,   &cmd_leader,  &cmd_status,   &cmd_doctor,
        &cmd_getleader, &cmd_setval,  &cmd_getval,  &cmd_member,  &cmd_transfer, &cmd_recover,
        &cmd_suspend,   &cmd_monitor, &cmd_cluster, &cmd_demo,    &cmd_bench,    &cmd_backup,
        &cmd_restore,   &cmd_check,   &cmd_export,  &cmd_import,  &cmd_token,    &cmd_cert,
        &cmd_config,    &cmd_connect, &cmd_shell,   NULL};

const struct ctl_command *ctl_command_by_name(const char *name)
{
	for (size_t i = 0; ctl_commands[i] != NULL; i++)
		if (strcmp(ctl_commands[i]->name, name) == 0)
			return ctl_commands[i];
	return NULL;
}
