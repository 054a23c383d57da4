/* 'raftctl watch --exec': collects changed keys, and runs a command once for a burst of changes. */
#ifndef RFS_RAFTCTL_KEYS_WATCH_EXEC_H
#define RFS_RAFTCTL_KEYS_WATCH_EXEC_H

#include "../../core/ctl.h"

/* The value of a variable: a newline, and different lines. The first `passed` bytes belong to the run in
 * progress. */
struct watch_lines {
	struct buf text;
	size_t passed;
};

/* At first, all members but `command` are zero. */
struct watch_exec {
	const char *command;      /* for sh -c */
	struct changed_key *keys; /* changed keys that the command has yet to handle; NULL: none */
	size_t bytes;             /* memory of `keys` */
	struct watch_lines authors, programs; /* of these changes */
	/* Times of the first and the last change since the latest run began; 0: no change. */
	uint64_t first_ms, last_ms;
	uint64_t pause_ms, retry_at_ms; /* after a failed run */
};

void watch_exec_add(struct watch_exec *x, const struct wire_event *e);
/* Record that any key may have changed. The command receives the line "/". */
void watch_exec_add_unknown(struct watch_exec *x);

bool watch_exec_is_due(const struct watch_exec *x);
/* Run the command, and wait until it ends. The event loop runs meanwhile, and may add keys for the
 * next run. False: the command has failed, which was printed; the next run gets its keys again. */
bool watch_exec_run(struct watch_exec *x, struct ctl *ctl);

void watch_exec_free(struct watch_exec *x);

#endif
