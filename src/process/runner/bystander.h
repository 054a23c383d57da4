/* The *bystander* is an idle process that reports every signal it receives. It has the same parent, process group and
 * cgroup as the user's foreground command. A signal that reaches the bystander was sent to the whole group or cgroup,
 * so it has reached the command too, and raftctl need not forward it (see relay.h).
 *
 * The bystander is a /bin/sh, and not a fork of raftctl. Otherwise `kill $(pidof raftctl)` would hit the bystander, and
 * raftctl would wrongly conclude that the command had received the signal. */
#ifndef RFS_PROCESS_RUNNER_BYSTANDER_H
#define RFS_PROCESS_RUNNER_BYSTANDER_H

#include <sys/types.h>

/* Start the bystander, and wait until it is ready. `ends` is a pair of stream sockets: the bystander uses ends[1], and
 * exits when ends[0] is closed. The caller must have blocked all signals. Returns the process id, or 0 on failure. */
pid_t bystander_start(const int ends[2]);
/* Returns the next signal that the bystander process has received and reported, or 0 if there is none. `fd` is ends[0]
 * of bystander_start(). Never blocks. */
[[nodiscard]] int bystander_next_signal(int fd);
/* Make the bystander report a pending signal, by sending it an empty line. The bystander is a shell that waits in
 * `read`. If a signal arrives just before `read` starts, the shell runs its trap only after `read` has returned. */
void bystander_wake(int fd);

#endif
