/* What /proc shows about the processes that use the mount: their descriptors, ancestors, users, signals
 * and system calls. Nothing here sends a request to a file system. */
#ifndef RFS_FUSE_PROCESSES_H
#define RFS_FUSE_PROCESSES_H

#include <stdint.h>
#include <sys/types.h>
#include "../core/shell.h"

extern const struct mount_processes linux_processes;

/* Whether the process was started with this value of the environment variable `name`. Returns false if that is
 * unknown. */
bool process_has_variable(pid_t pid, const char *name, const char *value);

/* Wait until thread `tid` sleeps or has exited, but only for a few milliseconds. */
void process_await_sleep(pid_t tid);

/* Log once that /proc hides a caller, and which guarantees fail for such a program. */
void process_warn_of_hidden(void);

/* Whether this process is root in the host's PID namespace, so that /proc shows it every caller. */
bool caller_is_always_visible(void);

#endif
