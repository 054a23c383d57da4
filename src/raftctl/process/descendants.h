/* Finds the children of this process, their children and so on, in /proc. Orphans count only if this
 * process is a subreaper (prctl(2)). */
#ifndef RFS_RAFTCTL_PROCESS_DESCENDANTS_H
#define RFS_RAFTCTL_PROCESS_DESCENDANTS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct descendants {
	struct descendant {
		pid_t pid, parent;
	} * at; /* parents come first; the caller frees it */
	size_t n, cap;
};

bool descendants_are_visible(void); /* /proc shows the PID namespace of this process */
bool descendants_exist(void);       /* zombies count */
/* The next two omit the processes in `spared`, which may be NULL, and their descendants. They can miss a
 * process that starts, or whose parent ends, during the call. */
struct descendants descendants_find(const struct descendants *spared);
/* Send a signal, and let stopped processes continue so that they get it. Returns how many were found. */
size_t descendants_signal(int signum, const struct descendants *spared);

#endif
