/* Does for one child what systemd does for a service (base/service_manager.h): notes that the child
 * is ready, keeps descriptors for the next child, and notices a child that hangs. */
#ifndef RFS_RAFTCTL_PROCESS_MANAGER_H
#define RFS_RAFTCTL_PROCESS_MANAGER_H

#include <stdbool.h>
#include <stddef.h>
#include "../../base/err.h"

#define MANAGER_FDS_MAX    4
#define MANAGER_NAME_BYTES 32

/* All zeros is a manager that is not open. */
struct manager {
	bool is_open;
	int socket;  /* readable when a message waits */
	int address; /* O_PATH descriptor of the socket, which has no name */
	struct stored_fd {
		int fd;
		char name[MANAGER_NAME_BYTES];
	} stored[MANAGER_FDS_MAX];
	size_t n_stored;

	/* manager_receive() sets these, and the caller clears them: */
	bool is_ready; /* READY=1 has arrived */
	bool is_alive; /* WATCHDOG=1 has arrived */
};

/* Create the socket, unless it exists. It has a name in `dir` only during this call. */
int manager_open(struct manager *m, const char *dir, struct rfs_err *err);
/* Handle all messages that have arrived. Does not block. */
void manager_receive(struct manager *m);
/* Call this between fork(2) and exec: let the program find the socket. If `passes_stored`, it also
 * inherits the stored descriptors. */
void manager_prepare_child(const struct manager *m, bool passes_stored);
void manager_close_stored(struct manager *m);

#endif
