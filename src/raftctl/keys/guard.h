/* Runs a user's program that must not outlive a deadline, as `raftctl lock run` needs it.
 *
 * raftctl starts a helper process, the *guard*, which starts the program. The guard adopts the program's orphans, and
 * exits only after all of them. It has its own session (setsid(2)) and closes the inherited files, so it enforces the
 * deadline even if raftctl is stopped, blocked or killed. The program stays in the process group of raftctl, and so
 * keeps the terminal. If the guard is killed, raftctl kills the remaining processes. */
#ifndef RFS_RAFTCTL_KEYS_GUARD_H
#define RFS_RAFTCTL_KEYS_GUARD_H

#include "../../client/holder.h"
#include "../process/descendants.h"

enum guard_outcome {
	GUARD_KILLED,   /* the guard process died without reporting an outcome */
	GUARD_FAILED,   /* the program could not be started; `status` is an errno */
	GUARD_FINISHED, /* the program ended in time; `status` is its exit code */
	GUARD_EXPIRED,  /* the program was stopped, because a deadline had passed */
};

struct guard {
	/* `outcome` and `status` are valid once guard_has_ended() has returned true. */
	enum guard_outcome outcome;
	int status;

	int channel; /* a socket to the guard process; -1 after it has ended */
	struct holder_deadlines sent;
	/* The descendants that raftctl already had before it started the guard. They are never killed. */
	struct descendants earlier;
};

/* Start the guard process and the program. The program gets `variable` ("NAME=value") in its environment. The caller
 * must have called program_catch_signals(). Returns 0 or -errno. */
int guard_start(struct guard *g, char *const argv[], char *variable, struct holder_deadlines d);
/* Send new deadlines to the guard process. The user's program and its descendants get SIGTERM at d.stop_ms, and SIGKILL
 * at d.kill_ms. After SIGTERM, the guard accepts only earlier deadlines.
 *
 * This never blocks. Call it regularly, because a message that could not be sent is only retried by the next call. */
void guard_set_deadlines(struct guard *g, struct holder_deadlines d);
/* Whether the program and all its descendants have ended. Call it until it returns true. */
bool guard_has_ended(struct guard *g);

#endif
