/* Facts from /proc about a thread that waits for a reply: its signals, groups and system call. */
#ifndef RFS_FUSE_CALLER_H
#define RFS_FUSE_CALLER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include "../core/shell.h"

/* Find out which unblocked signals are pending for thread `tid`, which waits for a reply. */
enum caller_signals caller_read_signals(pid_t tid);

/* Whether the thread is inside exit(2), where no signal reaches it. */
bool caller_is_exiting(pid_t tid);

/* Returns the number of the thread's system call as soon as the thread sleeps, and its first
 * arguments. -1: unknown. */
#define CALLER_OUTSIDE (-2) /* in no system call, such as a thread of io_uring */
#define CALLER_ARGS    5u
long caller_await_system_call(pid_t tid, uint64_t args[CALLER_ARGS]);
/* The length that the thread has passed to copy_file_range(2); 0: unknown. */
uint64_t caller_copy_length(pid_t tid);
/* Whether the thread is inside access(2) or faccessat(2), with W_OK. */
bool caller_tests_writing(pid_t tid);

/* Get the thread's ids for file access. If they are unknown, `*who` does not change. */
void caller_find_user(pid_t tid, struct requester *who);
/* Whether this process is root in the host's PID namespace, so that /proc shows it every caller. */
bool caller_is_always_visible(void);
/* Append the thread's supplementary groups as an array of uint32_t. False: they are unknown. */
bool caller_get_groups(pid_t tid, struct buf *gids);

#endif
