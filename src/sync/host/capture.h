/* Captures the last bytes of a command's output through a pipe. If the command starts a daemon, the daemon inherits the
 * pipe, and would get SIGPIPE if the read end were closed. So capture_end() leaves a process that keeps reading. */
#ifndef RFS_SYNC_HOST_CAPTURE_H
#define RFS_SYNC_HOST_CAPTURE_H

#include "../../cluster/local/connection.h"

struct capture {
	/* The read end of the pipe, or -1 if there is nothing more to read. */
	int fd;
	char *text;
	size_t len, size;
};

/* Create the pipe. Returns its write end for the command, or -1. The caller closes that descriptor. The output is
 * collected in `text`, which must stay valid until capture_end(). */
[[nodiscard]] int capture_begin(struct capture *c, char *text, size_t size);
/* Run the event loop once, like runner_turn(), and read any new output of the command. */
void capture_turn(struct capture *c, struct connection *connection, uint64_t ms);
/* NUL-terminate the captured text. Call this after the command has exited.
 *
 * If the command started a daemon, the daemon may keep writing to the pipe. With `logs_rest`, that output is copied to
 * sync's stderr; otherwise it is discarded. It is also discarded if stderr is a pipe, so that `raftctl sync 2>&1 |
 * tail` does not hang until the daemon exits. */
void capture_end(struct capture *c, bool logs_rest);

#endif
