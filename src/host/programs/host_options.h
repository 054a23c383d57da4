/* The command-line options of `raftctl init` and `raftctl join`. */
#ifndef RFS_HOST_PROGRAMS_HOST_OPTIONS_H
#define RFS_HOST_PROGRAMS_HOST_OPTIONS_H

#include "../../raftctl/core/backup_options.h"
#include "../../backup/backup_plan.h"
#include "../state/host.h"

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

/* Fill in `h` from the options and their defaults. The node's address stays empty unless --listen or --advertise gives
 * it. */
int host_parse_options(struct host *h, struct rfs_err *err);
/* Check that a repeated `raftctl init` or `raftctl join` has the same settings as the first run. `h` holds the options
 * of the repeated command, and `saved` holds the settings from the existing host.json. */
int host_compare_options(const struct host *h, const struct host *saved, struct rfs_err *err);
/* Convert `path`, which need not exist, to an absolute path without symbolic links. `option` is the name of the option
 * to mention in an error. */
int host_resolve_dir(const char *option, const char *path, char dir[HOST_DIR_BYTES],
                     struct rfs_err *err);

#endif
