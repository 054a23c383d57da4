/* Determines which processes a signal was sent to, so that raftctl forwards it only if the user's command has not
 * received it already. This module does no I/O.
 *
 * Linux does not say whether a signal was sent to one process or to many. So three processes report the signals that
 * they receive: raftctl, the bystander (bystander.h) and the guard (guard.h).
 *
 *   raftctl  bystander  guard
 *   x                          sent to raftctl alone
 *                       x      sent to the guard alone, as by `kill $PPID`; treated like the first case
 *   x        x                 sent to the process group, which the guard has left
 *   x        x          x      sent to every process, as by `systemctl stop`
 *
 * systemd and timeout(1) signal raftctl first, and the other processes afterwards. So raftctl queues each signal for a
 * short time, until the bystander and the guard have had time to report the same signal. */
#ifndef RFS_PROCESS_RUNNER_RELAY_H
#define RFS_PROCESS_RUNNER_RELAY_H

#include <stdint.h>
#include <sys/types.h>

#define RELAY_WAIT_MS 100u
/* The longest time that raftctl delays forwarding a signal. raftctl normally waits RELAY_WAIT_MS. It waits longer while
 * the process that sent the signal is busy, because that process may still signal other processes. It also waits longer
 * while the guard (guard.h) or the bystander (bystander.h) is busy, because either may still report the signal. */
#define RELAY_WAIT_MS_MAX 1000u
#define RELAY_WAITING_MAX 64 /* the capacity of the queue; additional signals are dropped */
#define RELAY_N_SIGNUMS   6

extern const int relay_signums[RELAY_N_SIGNUMS];

enum relay_receiver { RELAY_RAFTCTL = 1, RELAY_BYSTANDER = 2, RELAY_GUARD = 4 };
enum relay_reach { RELAY_NONE, RELAY_ALONE, RELAY_GROUP, RELAY_CGROUP };

struct relay_signal {
	int signum;
	pid_t sender; /* 0: unknown */
	bool is_from_keyboard;
};

/* The queue of signals that have not been forwarded yet. Initialize it with zeros. */
struct relay {
	struct relay_waiting {
		struct relay_signal signal;
		unsigned receivers;
		uint64_t since_ms;
	} waiting[RELAY_WAITING_MAX]; /* the oldest first */
	size_t n;
};

/* Record that the process `receiver` received `signal`. Returns true if the signal is new, and false if another process
 * has already reported it.
 *
 * timeout(1) signals raftctl and then the whole process group, so raftctl queues the same signal twice, but the other
 * processes receive it once. When one of those processes reports the signal, this function merges the two entries. */
bool relay_add(struct relay *r, struct relay_signal signal, enum relay_receiver receiver,
               uint64_t now_ms);
/* Remove the oldest signal from the queue, and return which processes it was sent to. RELAY_NONE means that it was sent
 * only to the bystander process (bystander.h), and must not be forwarded. */
enum relay_reach relay_take(struct relay *r, int *signum);

#endif
