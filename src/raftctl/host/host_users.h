/* The programs on this host that use its mount or its node, according to /proc. Nothing here sends a
 * request to the mount, so a mount that hangs does not block these functions. */
#ifndef RFS_RAFTCTL_HOST_HOST_USERS_H
#define RFS_RAFTCTL_HOST_HOST_USERS_H

#include <sys/types.h>
#include "host.h"

/* An open file or the working directory of a process. The texts are borrowed during the callback. */
struct host_use {
	pid_t pid;
	const char *program;
	const char *path; /* as the process sees it */
	uint64_t ino;
};

/* Call `fn` for each use of the mount, also through a bind mount, in the order of the processes.
 * Omits this process, and those that this user may not inspect. */
void host_for_each_use(const struct host *h, void (*fn)(void *ctx, const struct host_use *use),
                       void *ctx);
/* The number of established TCP connections to a port of this host. */
unsigned host_count_connections(uint16_t port);

#endif
