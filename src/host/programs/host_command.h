/* What the commands init, join, leave, move, rebuild and upgrade do first: find and lock the host. */
#ifndef RFS_HOST_PROGRAMS_HOST_COMMAND_H
#define RFS_HOST_PROGRAMS_HOST_COMMAND_H

#include "../state/host.h"

/* Lock the data directory against other commands, until host_unlock() is called or the process exits. */
[[nodiscard]] int host_lock(const struct host *h, struct rfs_err *err);
void host_unlock(void);
/* Load this host's settings from host.json into `h`. The host is the one in --data-dir if that option is given, and
 * otherwise the default one. */
[[nodiscard]] int host_find(struct host *h, struct rfs_err *err);
/* Load the host's settings as host_find() does, and lock its data directory. */
[[nodiscard]] int host_open(struct host *h, struct rfs_err *err);
/* Fail if an init, a join or a leave on this host has not finished. */
[[nodiscard]] int host_check_ready(const struct host *h, struct rfs_err *err);
/* Like host_open(), but also fail if the host's setup is unfinished, or if it uses --foreground and that process is not
 * running. */
[[nodiscard]] int host_open_ready(struct host *h, struct rfs_err *err);

/* For a stopped host that uses --foreground, print the command that starts it. */
void host_print_start_command(const struct host *h);

#endif
