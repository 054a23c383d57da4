/* The interface through which read=available (available.h) uses its machine. raftfs implements it with libuv
 * (linux_shell.c), and the simulator with virtual time and a disk in memory. */
#ifndef RFS_FUSE_AVAILABLE_SHELL_H
#define RFS_FUSE_AVAILABLE_SHELL_H

#include <time.h>
#include "copy_disk.h"
#include "../../src/client/client.h"

typedef void available_fn(void *arg);

/* No function calls its callbacks before it returns. */
struct available_shell {
	void *ctx;
	uint64_t (*now_ms)(void *ctx); /* on a monotonic clock */
	time_t (*date_s)(void *ctx);

	void *(*new_timer)(void *ctx, available_fn *run, void *arg);
	/* Call `run` once, in `after_ms`. If the timer is already set, this replaces its time. */
	void (*set_timer)(void *timer, uint64_t after_ms);
	void (*stop_timer)(void *timer);
	void (*free_timer)(void *timer); /* also stops it */

	/* Call `work` in another thread, and then `done` in this one. */
	void (*start_job)(void *ctx, available_fn *work, available_fn *done, void *arg);
	/* For the node on this host. Not called with -o saved=. */
	struct client *(*new_client)(void *ctx, const struct client_opts *opts);
	const struct copy_disk *disk;
};

#endif
