/* Child processes. They inherit all descriptors, and end with _exit(0). */
#ifndef RFS_EXERCISE_CHILDREN_H
#define RFS_EXERCISE_CHILDREN_H

#include <sys/types.h>

/* fork(2), which must succeed. */
pid_t child_start(void);

/* Wait until the child has ended. Its exit code must be 0. */
void child_wait(pid_t pid);

/* Run a program until it ends, and discard its standard output. `argv` ends with NULL. */
void child_run_program(const char *const *argv);

/* Call script(name) in a child process. Wait until the child and all its descendants have ended, and then check that
 * the file with this name has the expected contents. */
void child_run_observed(void (*script)(int name), int name);

/* Wait while the main process checks the test file. The main process shares no descriptors or locks with the caller, so
 * it sees the file as any other program would. Call this in the `script` function of child_run_observed(), or in a
 * descendant of that process. */
void child_let_observe(void);

#endif
