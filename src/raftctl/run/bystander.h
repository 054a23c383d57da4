/* The *bystander* is an idle process that reports the signals which it receives. It has the same parent, process group
 * and cgroup as a foreground command. relay.h explains its purpose.
 *
 * It is a /bin/sh. A copy of raftctl would also get the signal of `kill $(pidof raftctl)`, which the command does not get. */
#ifndef RFS_RAFTCTL_RUN_BYSTANDER_H
#define RFS_RAFTCTL_RUN_BYSTANDER_H

#include <sys/types.h>

/* Start the bystander on the second end of a pair of stream sockets, and wait until it is ready. It exits when the first
 * end is closed. The caller has blocked all signals. Returns the process id, or 0 if it cannot be started. */
pid_t bystander_start(const int ends[2]);
/* Returns the next signal that the bystander has reported, or 0. `fd` is the first end. Never blocks. */
int bystander_next_signal(int fd);
/* Wake the bystander. A shell that gets a signal just before it begins to read runs the trap only after the read. */
void bystander_wake(int fd);

#endif
