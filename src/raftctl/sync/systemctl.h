/* Reads the properties of systemd's units. The client keeps running meanwhile. */
#ifndef RFS_RAFTCTL_SYNC_SYSTEMCTL_H
#define RFS_RAFTCTL_SYNC_SYSTEMCTL_H

#include "../core/ctl.h"

/* Gives lines of the form NAME=VALUE, or "" if systemd does not answer. `properties` has commas between the names. */
char *systemctl_show(struct ctl *ctl, const char *unit, const char *properties);
bool systemctl_has_job(struct ctl *ctl, const char *unit);
/* Whether `unit` is ordered after `other`, directly or through further units. */
bool systemctl_is_after(struct ctl *ctl, const char *unit, const char *other);
/* Gives the name of the unit for a canonical path other than "/"; see systemd-escape(1). */
char *systemctl_mount_unit(const char *path);

#endif
