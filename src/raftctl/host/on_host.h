/* What the commands for this host share, such as init, leave and rejoin: their options, and their struct host. */
#ifndef RFS_RAFTCTL_HOST_ON_HOST_H
#define RFS_RAFTCTL_HOST_ON_HOST_H

#include "../../backup/backup_plan.h"
#include "../../host/state/host.h"
#include "../core/backup_options.h"
#include "../core/confirm.h"

/* The backup options that init, join and `backups on` share. */
// clang-format off
#define HOST_BACKUP_OPTIONS \
	OPTION_PATH(OPT_BACKUP_DIR, "DIR", "where to keep daily backups (default: " BACKUP_DEFAULT_DIR ")"), \
	OPTION_NUMBER(OPT_BACKUP_KEEP, "N", 1, BACKUP_KEEP_MAX, "how many daily backups to keep (default: 7)"), \
	AGE_OPTION_ENCRYPT_TO
#define HOST_NO_BACKUPS_OPTION OPTION_FLAG(OPT_NO_BACKUPS, "make no daily backups on this host")
// clang-format on

/* The options that init and join share. */
// clang-format off
#define HOST_SETUP_OPTIONS \
	OPTION_TEXT(OPT_LISTEN, "ADDRESS:PORT", "where other hosts reach this node (default port: 7001)"), \
	OPTION_TEXT(OPT_ADVERTISE, "ADDRESS", "the node's public address, if behind NAT or a forwarded port"), \
	OPTION_NUMBER(OPT_API_PORT, "PORT", 0, UINT16_MAX, "the port for etcd's API, or 0 for none (default: 2379)"), \
	OPTION_TEXT(OPT_METRICS, "ADDRESS", "where to serve the status page, or off (default: 127.0.0.1:17001)"), \
	OPTION_PATH(OPT_MOUNT, "DIR", "where to mount the file system (default: " HOST_DEFAULT_MOUNT ")"), \
	OPTION_NUMBER(OPT_ID, "N", 1, INT32_MAX, "the id of this node (default: the next unused one)"), \
	OPTION_TEXT(OPT_NAME, "NAME", "the name of this host in the cluster (default: its host name)"), \
	HOST_BACKUP_OPTIONS, \
	HOST_NO_BACKUPS_OPTION, \
	OPTION_FLAG(OPT_FOREGROUND, "run the node and the mount until SIGTERM, without systemd")
// clang-format on

/* Call `command` with a struct host that has only the user's choices and this machine. Prints the error if it fails,
 * and returns an exit code. */
[[nodiscard]] int ctl_run_on_host(struct ctl *ctl, int (*command)(struct ctl *ctl, struct host *h,
                                                                  struct rfs_err *err));

#endif
