/* The commands of raftctl. The file cmd_NAME.c defines cmd_NAME. */
#ifndef RFS_RAFTCTL_COMMANDS_H
#define RFS_RAFTCTL_COMMANDS_H

#include "core/ctl.h"

extern const struct ctl_command cmd_set, cmd_get, cmd_delete, cmd_show, cmd_ls, cmd_watch, cmd_txn,
        cmd_hold, cmd_lock, cmd_quota, cmd_leader, cmd_status, cmd_doctor, cmd_getleader,
        cmd_setval, cmd_getval, cmd_member, cmd_transfer, cmd_recover, cmd_suspend, cmd_monitor,
        cmd_cluster, cmd_demo, cmd_backup, cmd_restore, cmd_check, cmd_export, cmd_import,
        cmd_token, cmd_bench, cmd_cert, cmd_config, cmd_connect, cmd_shell;
/* The commands that set up this host (host.h). */
extern const struct ctl_command cmd_init, cmd_join, cmd_leave, cmd_rebuild, cmd_upgrade;

#endif
