/* Reads the properties of systemd units with systemctl(1). The event loop keeps running during these calls. */
#ifndef RFS_SYNC_HOST_SYSTEMCTL_H
#define RFS_SYNC_HOST_SYSTEMCTL_H

#include "../../cluster/local/connection.h"

/* Read the `properties` of `unit`, given as a comma-separated list of names. Returns one line NAME=VALUE for each
 * property, or "" if systemd does not respond. If `unit` is NULL, reads those of the manager. The caller frees the
 * result. */
char *systemctl_show(struct connection *c, const char *unit, const char *properties);
/* Returns the next unit that the output in `*rest` lists, or NULL. Changes that output. */
const char *systemctl_next_unit(char **rest);
bool systemctl_has_job(struct connection *c, const char *unit);
/* Whether `unit` is ordered after `other`, directly or through other units. */
bool systemctl_is_after(struct connection *c, const char *unit, const char *other);
/* Returns the name of the mount unit for a canonical path other than "/"; see systemd-escape(1). The caller frees the
 * result. */
char *systemctl_mount_unit(const char *path);

#endif
