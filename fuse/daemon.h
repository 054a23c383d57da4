/* Run raftfs in the background. The parent process waits until the child reports whether the mount
 * answers, and exits with the code that the child sent. */
#ifndef RFS_FUSE_DAEMON_H
#define RFS_FUSE_DAEMON_H

#include "../src/base/err.h"

/* Continue in a child process. The parent exits in this function and does not return. Call it
 * before any thread or event loop exists. Returns 0 or -errno. */
[[nodiscard]] int daemon_fork(struct rfs_err *err);

/* Called in the child: let the parent exit with `code`, and leave its terminal. From then on stderr
 * goes to `logfile` (NULL: nowhere). Without daemon_fork() this does nothing. False: the parent has
 * ended already, for example by Ctrl-C, so the child must end, too. */
bool daemon_detach(int code, const char *logfile);

/* Called in the child before it ends because of an error: let the parent exit with `code`. */
void daemon_fail(int code);

/* Whether the command was ended while it waited for the result. False in the foreground. */
bool daemon_is_abandoned(void);

#endif
