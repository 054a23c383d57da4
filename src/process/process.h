/* Starts other programs, and waits for them to exit. */
#ifndef RFS_PROCESS_PROCESS_H
#define RFS_PROCESS_PROCESS_H

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>
#include "../base/err.h"

#define PROCESS_PATH_MAX (PATH_MAX + 64)
#define PROCESS_STOP_MS  10000u /* time between SIGTERM and SIGKILL */

/* Find the executable `name`, such as "raftd": first in the directory of this raftctl, then in $PATH. */
void process_find_program(const char *name, char path[PROCESS_PATH_MAX]);
/* Start a program detached from the terminal, so that Ctrl-C does not kill it. Its output goes to the descriptor
 * `output`, or is discarded if that is -1. */
[[nodiscard]] int process_spawn(char *const argv[], int output, pid_t *pid, struct rfs_err *err);
/* Run a program, and wait for it to exit. `output` receives the first line that it printed. *code receives its exit
 * status, or 128 plus the number of the signal that killed it. */
[[nodiscard]] int process_run(char *const argv[], char *output, size_t size, int *code,
                              struct rfs_err *err);
/* Wait until the process has exited. If it still runs after `ms` milliseconds, kill it. */
void process_wait_end(pid_t pid, uint64_t ms);

#define PROCESS_NAME_BYTES 32
/* Get the name of any process, as ps(1) shows it. Returns false if there is no such process. */
bool process_get_name(pid_t pid, char name[PROCESS_NAME_BYTES]);

#endif
