/* Starts and stops this host's node and mounts. There are three implementations with the same signature. host_services()
 * uses systemd, host_children() runs child processes, and host_remote() sends a request to a running
 * `raftctl --foreground`. host_control() calls the one that host.runner points to. */
#ifndef RFS_HOST_PROGRAMS_HOST_RUNNER_H
#define RFS_HOST_PROGRAMS_HOST_RUNNER_H

#include "../state/host.h"

/* Like host_control(), but only for the mount at `path`. RUNNER_REMOVE needs a further mount, and stops only that one.
 * Not for the process that runs with --foreground itself. */
[[nodiscard]] int host_control_mount(const struct host *h, enum runner_action action,
                                     const char *path, struct rfs_err *err);
/* Wait until the mount at `path` responds after RUNNER_START. With `must_be_fresh`, it must also reach a leader. */
[[nodiscard]] int host_await_mount(const struct host *h, const char *path, bool must_be_fresh,
                                   struct rfs_err *err);

/* ---- host_services.c: systemd runs the programs ---- */

/* The buffer size for a unit's name. The name plus ".d" must still be a valid file name. */
#define HOST_UNIT_BYTES     254
#define HOST_PROPERTY_BYTES 300

[[nodiscard]] int host_services(const struct host *h, enum runner_action action,
                                enum host_program program, struct rfs_err *err);
[[nodiscard]] int host_service_mount(enum runner_action action, const char *path,
                                     struct rfs_err *err);
/* Write the name of the systemd unit for the node or the main mount to `unit`. Returns false if the name is too long. */
bool host_name_unit(const struct host *h, enum host_program program, char unit[HOST_UNIT_BYTES]);
/* The same for the mount at `path`, which is escaped as by `systemd-escape --path`. */
bool host_name_mount_unit(const char *path, char unit[HOST_UNIT_BYTES]);
/* Run `systemctl VERB UNIT [OPTION]`. */
[[nodiscard]] int host_systemctl(const char *verb, const char *unit, const char *option,
                                 struct rfs_err *err);
/* Ask systemd for a property of a unit, such as "SubState". */
[[nodiscard]] int host_get_unit_property(const char *unit, const char *name,
                                         char value[HOST_PROPERTY_BYTES], struct rfs_err *err);
/* Write the name of a failed unit that matches `pattern` to `unit`, or "" if there is none. */
void host_find_failed_unit(const char *pattern, char unit[HOST_PROPERTY_BYTES]);
/* Get the mount options that the mount's systemd unit would pass to raftfs if it started now. */
[[nodiscard]] int host_get_service_options(const char *path, char options[HOST_ALL_OPTIONS_BYTES],
                                           struct rfs_err *err);
/* Whether the drop-in file of the main mount still has the read=available of release 1.3.0. */
bool host_has_old_drop_in(const struct host *h);
[[nodiscard]] int host_check_services(const struct host *h, struct rfs_err *err);
/* Configure the units, and enable them for the next boot. */
[[nodiscard]] int host_install_services(const struct host *h, struct rfs_err *err);
[[nodiscard]] int host_install_mount_service(const struct host *h, const char *path,
                                             struct rfs_err *err);
/* Replace the unit of the stopped node of `old` by that of `h`, and keep the settings of `systemctl edit`. */
[[nodiscard]] int host_renumber_service(const struct host *old, const struct host *h,
                                        struct rfs_err *err);

/* ---- host_foreground.c: this process runs the node and the mount as its children ---- */

[[nodiscard]] int host_children(const struct host *h, enum runner_action action,
                                enum host_program program, struct rfs_err *err);
/* Keep the node and the mounts running, until a signal arrives or the host leaves its cluster. `listener` is the socket
 * from host_control_listen(). If that call failed, the caller keeps the host locked. */
[[nodiscard]] int host_supervise(struct host *h, int listener, struct rfs_err *err);

/* ---- host_control.c: another process, `raftctl --foreground`, runs the node and the mount ---- */

[[nodiscard]] int host_remote(const struct host *h, enum runner_action action,
                              enum host_program program, struct rfs_err *err);
bool host_is_supervised(const struct host *h);
/* Returns the process id of this host's `raftctl --foreground`, or 0 if it is not known. */
pid_t host_find_supervisor(const struct host *h);
/* Listen for the requests that other raftctl processes send through host_remote. Returns the
 * listening socket, or an error. */
[[nodiscard]] int host_control_listen(const struct host *h, struct rfs_err *err);
/* Fail unless the running `raftctl --foreground` can run further mounts. That of release 1.3.0 cannot. */
[[nodiscard]] int host_check_supervisor(const struct host *h, struct rfs_err *err);

typedef int host_mount_runner(const struct host *h, enum runner_action action, const char *path,
                              struct rfs_err *err);
/* Accept one request, and execute it with host_control(), or with `run_mount` if it names a mount. Returns false if all
 * programs were removed. This process must then exit, because the sender waits for that. */
bool host_control_serve(const struct host *h, int listener, host_mount_runner *run_mount);

#endif
