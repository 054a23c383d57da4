/* Asks the kernel what each change needs to know about its thread. The descriptors for the latest threads
 * stay open, because opening one takes longer than the question. Thread: the event loop's. */
#ifndef RFS_FUSE_THREADS_H
#define RFS_FUSE_THREADS_H

#include "../core/shell.h"

enum thread_file { THREAD_STATUS, THREAD_COMM, THREAD_PIDFD, THREAD_FILES };

/* The whole of that file in /proc/TID, until the next call. The line of the groups alone can have 700 KB.
 * NULL: it cannot be read. */
const char *threads_read(pid_t tid, enum thread_file which);
/* Get the ids for file access without /proc. False: Linux is older than 6.13, or `tid` may belong to the
 * kernel. */
bool threads_ask_user(pid_t tid, struct requester *who);

#endif
