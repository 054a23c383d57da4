/* The *guard* is the process between raftctl and a command of the user. It stops the command at a deadline, or when
 * raftctl is killed. PR_SET_PDEATHSIG is not enough for that, because Linux clears it when a command changes its user.
 *
 * The guard adopts the command's orphans. It has its own session (setsid(2)) and closes the inherited files, so it
 * works even if raftctl is stopped or blocked. */
#ifndef RFS_RAFTCTL_RUN_GUARD_H
#define RFS_RAFTCTL_RUN_GUARD_H

#include <sys/types.h>
#include "relay.h"
#include "runner_command.h"

/* A message from raftctl to the guard. */
struct guard_order {
	int signum; /* forward this signal, unless the command is within `reach`; 0: set the deadlines */
	enum relay_reach reach;
	uint64_t stop_ms, kill_ms;
};

/* A message from the guard to raftctl. */
struct guard_report {
	enum { GUARD_STARTED, GUARD_SIGNALED, GUARD_ENDED } kind;
	pid_t command, bystander;    /* GUARD_STARTED; `bystander` is 0 if there is none */
	struct relay_signal signal;  /* GUARD_SIGNALED: the guard has received it */
	struct runner_result result; /* GUARD_ENDED; only the first such report counts */
};

/* The main function of the guard, for a child of raftctl that has all signals blocked. `channel` is a SOCK_SEQPACKET
 * socket to raftctl. `bystander_ends` is the socket pair for bystander.h; raftctl has the first end. */
_Noreturn void guard_run(const struct runner_command *command, int channel,
                         const int bystander_ends[2]);

#endif
