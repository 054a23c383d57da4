/* Talks to the service manager, with the protocol of sd_notify(3) and sd_listen_fds(3). The service
 * manager is systemd, or raftctl with --foreground. Without one, these functions do nothing.
 *
 * Rejected: libsystemd, because its messages to the watchdog block while the manager is busy. */
#ifndef RFS_BASE_SERVICE_MANAGER_H
#define RFS_BASE_SERVICE_MANAGER_H

#include <uv.h>

#define SERVICE_MANAGER_FIRST_FD 3 /* the number of the first descriptor that the manager passes */

/* Send `state`, such as "READY=1". This never blocks, because the manager may be waiting for this
 * process. If the manager's queue is full, the watchdog's timer sends the message later. */
void service_manager_notify(const char *state);
/* Block until all such messages are sent. */
void service_manager_flush(void);

/* Show the watchdog twice a second that `loop` turns. This does not keep the loop alive. */
void service_manager_start_watchdog(uv_loop_t *loop);
/* Turn the watchdog off until service_manager_start_watchdog(), for work that blocks for long. */
void service_manager_suspend_watchdog(void);

/* Whether the manager keeps descriptors: $FDSTORE is set, as systemd does since version 254. */
bool service_manager_can_store(void);
/* Let the manager keep a duplicate of `fd` for the next process of this service. It replaces an
 * earlier descriptor with this name. Blocks. Returns false if the message was not sent. */
bool service_manager_store(const char *name, int fd);
/* Let the manager close the descriptor with this name. */
void service_manager_discard(const char *name);
/* Returns the descriptor that the manager has passed to this process under `name`, or -1. The
 * caller owns it. Call this at most once for a name. */
[[nodiscard]] int service_manager_inherit(const char *name);

#endif
