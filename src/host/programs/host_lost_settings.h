/* Helps a host that has lost its settings, but not its data directory (docs/guide/recovery.md).
 *
 * The settings are host.json, the cluster file and the settings of the backups. The data directory has a copy of each.
 * If the copies are missing too, the host's identity can still be derived from its certificate, its list of the
 * cluster's hosts (the roster), and its systemd units. */
#ifndef RFS_HOST_PROGRAMS_HOST_LOST_SETTINGS_H
#define RFS_HOST_PROGRAMS_HOST_LOST_SETTINGS_H

#include "../state/host.h"

/* Update the copies of the settings in the data directory, unless the host's setup is unfinished or it is leaving.
 * Errors are ignored, because the host works without the copies. */
void host_copy_settings(const struct host *h);
/* Restore the settings file `name` from its copy in the data directory, unless the file exists. Returns -ENOENT if
 * there is no copy. */
[[nodiscard]] int host_put_copy_back(const struct host *h, const char *name, struct rfs_err *err);

enum host_loss {
	HOST_LOST_NOTHING, /* the settings exist, or no host was set up in the directory */
	HOST_LOST_FILES,   /* some files are missing, but host.json or its copy exists */
	/* host.json and its copy are both gone, so settings such as the mount point may be guesses. */
	HOST_LOST_ALL,
};

/* Find out whether the host in `data_dir` has lost its host.json or its cluster file. If it has, reconstruct the fields
 * of `h` that host.json stores. If `data_dir` is NULL, the directory named in the systemd units is used, or else the
 * default one. */
enum host_loss host_find_loss(struct host *h, const char *data_dir);
/* Fail if the host in `data_dir` has lost its settings. Error: -EEXIST, with the advice to run `raftctl
 * reconfigure`. */
[[nodiscard]] int host_check_no_loss(const char *data_dir, struct rfs_err *err);

#endif
