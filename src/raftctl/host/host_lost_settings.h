/* A host that has lost its settings, but not its data directory (docs/operate/emergencies.md).
 *
 * The settings are the record, the cluster file and the settings of the backups. The data directory
 * has a copy of each. Without the copies, the certificate, the roster and the units of systemd still
 * say who the host is. */
#ifndef RFS_RAFTCTL_HOST_HOST_LOST_SETTINGS_H
#define RFS_RAFTCTL_HOST_HOST_LOST_SETTINGS_H

#include "host.h"

/* Bring the copies up to date if the host is ready. Errors are ignored: the host works without them. */
void host_copy_settings(const struct host *h);
/* Put the copy of the file `name` back, unless that file exists. Error: -ENOENT: there is no copy. */
int host_put_copy_back(const struct host *h, const char *name, struct rfs_err *err);

enum host_loss {
	HOST_LOST_NOTHING, /* or the directory has no host */
	HOST_LOST_FILES,   /* the record or its copy exists */
	HOST_LOST_ALL,     /* the mount point may be a guess */
};

/* Find out whether the host in `data_dir` lacks its record or its cluster file. If so, set the fields
 * of the record in `h`. `data_dir` NULL: the directory that the units name, or else the default one. */
enum host_loss host_find_loss(struct host *h, const char *data_dir);
/* Fail with the next command to type if there is such a loss. Error: -EEXIST. */
int host_check_no_loss(const char *data_dir, struct rfs_err *err);

#endif
