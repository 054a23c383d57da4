/* Reads the properties of systemd units with systemctl(1). raftctl's event loop keeps running during these calls. */
#ifndef RFS_SYNC_HOST_SYSTEMCTL_H
#define RFS_SYNC_HOST_SYSTEMCTL_H

#include "../../raftctl/core/ctl.h"

/* Read the `properties` of `unit`, given as a comma-separated list of names. Returns one line NAME=VALUE for each
 * property, or "" if systemd does not respond. If `unit` is NULL, reads those of the manager. The caller frees the
 * result. */
char *systemctl_show(struct ctl *ctl, const char *unit, const char *properties);
/* Returns the next unit that the output in `*rest` lists, or NULL. Changes that output. */
const char *systemctl_next_unit(char **rest);
bool systemctl_has_job(struct ctl *ctl, const char *unit);
/* Whether `unit` is ordered after `other`, directly or through other units. */
bool systemctl_is_after(struct ctl *ctl, const char *unit, const char *other);
/* Returns the name of the mount unit for a canonical path other than "/"; see systemd-escape(1). The caller frees the
 * result. */
char *systemctl_mount_unit(const char *path);

#endif
