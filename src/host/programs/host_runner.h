/* Starts and stops this host's node and mount. There are three implementations with the same signature. host_services()
 * uses systemd, host_children() runs child processes, and host_remote() sends a request to a running
 * `raftctl --foreground`. host_control() calls the one that host.runner points to. */
#ifndef RFS_HOST_PROGRAMS_HOST_RUNNER_H
#define RFS_HOST_PROGRAMS_HOST_RUNNER_H

#include "../state/host.h"

/* ---- host_services.c: systemd runs the programs ---- */

/* The buffer size for a unit's name. The name plus ".d" must still be a valid file name. */
#define HOST_UNIT_BYTES     254
#define HOST_PROPERTY_BYTES 300

int host_services(const struct host *h, enum runner_action action, enum host_program program,
                  struct rfs_err *err);
/* Write the name of the systemd unit for the node or the mount to `unit`. The mount point in the name is escaped as by
 * `systemd-escape --path`. Returns false if the name is too long. */
bool host_name_unit(const struct host *h, enum host_program program, char unit[HOST_UNIT_BYTES]);
/* Run `systemctl VERB UNIT [OPTION]`. */
int host_systemctl(const char *verb, const char *unit, const char *option, struct rfs_err *err);
/* Ask systemd for a property of a unit, such as "SubState". */
int host_get_unit_property(const char *unit, const char *name, char value[HOST_PROPERTY_BYTES],
                           struct rfs_err *err);
/* Get the mount options that the mount's systemd unit would pass to raftfs if it started now. */
int host_get_service_options(const struct host *h, char options[HOST_ALL_OPTIONS_BYTES],
                             struct rfs_err *err);
int host_check_services(const struct host *h, struct rfs_err *err);
/* Configure the units, and enable them for the next boot. */
int host_install_services(const struct host *h, struct rfs_err *err);
/* Replace the unit of the stopped node of `old` by that of `h`, and keep the settings of `systemctl edit`. */
int host_renumber_service(const struct host *old, const struct host *h, struct rfs_err *err);

/* ---- host_foreground.c: this process runs the node and the mount as its children ---- */

int host_children(const struct host *h, enum runner_action action, enum host_program program,
                  struct rfs_err *err);
/* Keep the node and the mount running, until a signal arrives or the host leaves its cluster. `listener` is the socket
 * from host_control_listen(). If that call failed, the caller keeps the host locked. */
int host_supervise(struct host *h, int listener, struct rfs_err *err);

/* ---- host_control.c: another process, `raftctl --foreground`, runs the node and the mount ---- */

int host_remote(const struct host *h, enum runner_action action, enum host_program program,
                struct rfs_err *err);
bool host_is_supervised(const struct host *h);
/* Returns the process id of this host's `raftctl --foreground`, or 0 if it is not known. */
pid_t host_find_supervisor(const struct host *h);
/* Listen for the requests that other raftctl processes send through host_remote. Returns the
 * listening socket, or an error. */
int host_control_listen(const struct host *h, struct rfs_err *err);
/* Accept one request that host_remote() has sent, and execute it with host_control(). Returns false if the request was
 * RUNNER_REMOVE. This process must then exit, because the sender waits for that. */
bool host_control_serve(const struct host *h, int listener);

#endif
