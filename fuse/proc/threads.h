/* Gets the name and the user of a calling thread, which the mount needs for each change. The files in /proc stay open
 * for the latest threads, because opening one takes longer than reading it. Call these functions only in the event
 * loop's thread. */
#ifndef RFS_FUSE_THREADS_H
#define RFS_FUSE_THREADS_H

#include "../core/shell.h"

enum thread_file { THREAD_STATUS, THREAD_COMM, THREAD_PIDFD, THREAD_FILES };

/* Returns the whole text of the file `which` in /proc/TID, or NULL if it cannot be read. The text is
 * valid until the next call. It can be long: the line of the groups alone can have 700 KB. */
const char *threads_read(pid_t tid, enum thread_file which);
/* Get the user and group with which thread `tid` accesses files, from a pidfd instead of /proc. Returns false if Linux
 * is older than 6.13, or if `tid` may be a kernel thread. */
bool threads_ask_user(pid_t tid, struct requester *who);

#endif
