/* The *guard* is a child of raftctl and the parent of the user's command. The guard stops the command at a deadline, or
 * when raftctl is killed. PR_SET_PDEATHSIG is not enough for that, because Linux clears that setting when a command
 * changes its user.
 *
 * The guard adopts the command's orphaned descendants. It runs in its own session (setsid(2)), so it keeps running if
 * Ctrl-Z suspends raftctl. It also closes the files that it inherited from raftctl. */
#ifndef RFS_PROCESS_RUNNER_GUARD_H
#define RFS_PROCESS_RUNNER_GUARD_H

#include <sys/types.h>
#include "relay.h"
#include "runner_command.h"

/* A message from raftctl to the guard, the process that supervises the command. */
struct guard_order {
	/* The signal to forward to the command. The guard skips it if `reach` shows that the command already received
	 * it. If `signum` is 0, the message sets the deadlines `stop_ms` and `kill_ms` instead. */
	int signum;
	enum relay_reach reach;
	uint64_t stop_ms, kill_ms;
};

/* A message to raftctl from the guard, the process that supervises the command. */
struct guard_report {
	enum { GUARD_STARTED, GUARD_SIGNALED, GUARD_ENDED } kind;
	/* For GUARD_STARTED: the pids of the command and of the bystander (bystander.h). `bystander` is 0 if none was
	 * started. */
	pid_t command, bystander;
	struct relay_signal signal; /* for GUARD_SIGNALED: the signal that the guard received */
	/* For GUARD_ENDED: how the command ended. If several GUARD_ENDED messages arrive, raftctl uses the first. */
	struct runner_result result;
};

/* The main function of the guard. Call it in a child of raftctl, with all signals blocked. `channel` is a
 * SOCK_SEQPACKET socket to raftctl. `bystander_ends` is the socket pair for bystander_start(); raftctl reads
 * bystander_ends[0]. */
[[noreturn]] void guard_run(const struct runner_command *command, int channel,
                            const int bystander_ends[2]);

#endif
