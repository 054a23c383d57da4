/* Does for one child process what systemd does for a service (base/process/service_manager.h). It notes when the child is
 * ready, stores descriptors for the child's successor, and receives the watchdog messages that show that the child does
 * not hang. */
#ifndef RFS_PROCESS_MANAGER_H
#define RFS_PROCESS_MANAGER_H

#include <stddef.h>
#include "../base/err.h"

#define MANAGER_FDS_MAX    4
#define MANAGER_NAME_BYTES 32

/* Initialize this struct with zeros, and then call manager_open(). */
struct manager {
	bool is_open;
	int socket; /* the socket for the child's notifications; poll it for input */
	/* An O_PATH descriptor through which the child addresses the socket, whose name was unlinked. */
	int address;
	struct stored_fd {
		int fd;
		char name[MANAGER_NAME_BYTES];
	} stored[MANAGER_FDS_MAX];
	size_t n_stored;

	/* manager_receive() sets the next two flags, and the caller clears them. */
	bool is_ready; /* the child has sent READY=1 */
	bool is_alive; /* the child has sent WATCHDOG=1 */
};

/* Create the notification socket, unless it is open already. The socket has a file name in `dir` only during this
 * call. */
[[nodiscard]] int manager_open(struct manager *m, const char *dir, struct rfs_err *err);
/* Handle all messages that have arrived. Does not block. */
void manager_receive(struct manager *m);
/* Call this in the child, between fork(2) and exec. It sets the environment variables through which the program finds
 * the notification socket. With `passes_stored`, the program also inherits the stored descriptors. */
void manager_prepare_child(const struct manager *m, bool passes_stored);
void manager_close_stored(struct manager *m);

#endif
