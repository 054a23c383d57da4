/* Captures the end of a command's output through a pipe. A daemon that the command has started inherits the pipe, so
 * the pipe must have a reader for as long as that daemon runs. */
#ifndef RFS_RAFTCTL_SYNC_CAPTURE_H
#define RFS_RAFTCTL_SYNC_CAPTURE_H

#include "../core/ctl.h"

struct capture {
	int fd; /* -1: there is nothing more to read */
	char *text;
	size_t len, size;
};

/* Returns the descriptor for the command, which the caller closes, or -1. Borrows `text` until capture_end(). */
int capture_begin(struct capture *c, char *text, size_t size);
/* Like runner_turn(), but also reads the output. */
void capture_turn(struct capture *c, struct ctl *ctl, uint64_t ms);
/* Complete the text, after the command has ended. Later output goes to sync's log if `logs_rest` is set and the log is
 * not a pipe, whose reader would wait for the daemon. Otherwise it is discarded. */
void capture_end(struct capture *c, bool logs_rest);

#endif
