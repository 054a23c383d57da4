/* Finds out how far a signal has reached, so that the command gets it exactly once. This file does no I/O.
 *
 * Linux does not say whether a signal was sent to one process or to many. So three processes report their signals:
 *
 *     raftctl  bystander  guard
 *        x                        sent to raftctl alone; so is one that only the guard gets, from `kill $PPID`
 *        x         x              sent to the process group, which the guard has left
 *        x         x        x     sent to each process, as by `systemctl stop`
 *
 * systemd and timeout(1) signal raftctl first, and the others afterwards. So a signal waits for further reports. */
#ifndef RFS_RAFTCTL_RUN_RELAY_H
#define RFS_RAFTCTL_RUN_RELAY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define RELAY_WAIT_MS     100u
#define RELAY_WAIT_MS_MAX 1000u /* while the sender or a receiver is still busy */
#define RELAY_WAITING_MAX 64    /* further signals are dropped */
#define RELAY_N_SIGNUMS   6

extern const int relay_signums[RELAY_N_SIGNUMS];

enum relay_receiver { RELAY_RAFTCTL = 1, RELAY_BYSTANDER = 2, RELAY_GUARD = 4 };
enum relay_reach { RELAY_NONE, RELAY_ALONE, RELAY_GROUP, RELAY_CGROUP };

struct relay_signal {
	int signum;
	pid_t sender; /* 0: unknown */
	bool is_from_keyboard;
};

/* At first, all members are zero. */
struct relay {
	struct relay_waiting {
		struct relay_signal signal;
		unsigned receivers;
		uint64_t since_ms;
	} waiting[RELAY_WAITING_MAX]; /* the oldest first */
	size_t n;
};

/* Record a report. The waiting signals of that number which `receiver` has not reported become one, because timeout(1)
 * sends its signal to raftctl twice. Returns true if there are none, so that this is a new signal. */
bool relay_add(struct relay *r, struct relay_signal signal, enum relay_receiver receiver,
               uint64_t now_ms);
/* Remove the oldest signal, and return its reach. RELAY_NONE: only the bystander has got it. */
enum relay_reach relay_take(struct relay *r, int *signum);

#endif
