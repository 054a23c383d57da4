/* systemd runs the node and the mount. */
#ifndef RFS_RAFTCTL_HOST_HOST_SERVICES_H
#define RFS_RAFTCTL_HOST_HOST_SERVICES_H

#include "host.h"

#define HOST_UNIT_BYTES     254 /* "UNIT.d" must be a valid file name */
#define HOST_PROPERTY_BYTES 300

int host_services(const struct host *h, enum runner_action action, enum host_program program,
                  struct rfs_err *err);
/* Name the unit of a program. The mount point is escaped as by `systemd-escape --path`. Returns
 * false if the name is too long. */
bool host_name_unit(const struct host *h, enum host_program program, char unit[HOST_UNIT_BYTES]);
/* Run `systemctl VERB UNIT [OPTION]`. */
int host_systemctl(const char *verb, const char *unit, const char *option, struct rfs_err *err);
/* Ask systemd for a property of a unit, such as "SubState". */
int host_get_unit_property(const char *unit, const char *name, char value[HOST_PROPERTY_BYTES],
                           struct rfs_err *err);
/* Get the mount options with which the unit would start raftfs now. */
int host_get_service_options(const struct host *h, char options[HOST_ALL_OPTIONS_BYTES],
                             struct rfs_err *err);
int host_check_services(const struct host *h, struct rfs_err *err);
/* Configure the units, and enable them for the next boot. */
int host_install_services(const struct host *h, struct rfs_err *err);

#endif
