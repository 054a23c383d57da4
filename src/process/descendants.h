/* Finds the children of this process, their children and so on, in /proc. Orphaned descendants are found only if this
 * process is a subreaper (prctl(2)). */
#ifndef RFS_PROCESS_DESCENDANTS_H
#define RFS_PROCESS_DESCENDANTS_H

#include <stddef.h>
#include <sys/types.h>

struct descendants {
	struct descendant {
		pid_t pid, parent;
	} *at; /* parents before their children; the caller frees the array */
	size_t n, cap;
};

/* Whether /proc belongs to the PID namespace of this process. If not, its descendants cannot be found there. */
bool descendants_are_visible(void);
/* Whether this process has any child, including one that has exited but was not reaped yet. */
bool descendants_exist(void);
/* List the descendants of this process. The processes in `spared` are left out, together with their descendants.
 * `spared` may be NULL. The list can miss a process that starts during the call, or whose parent exits during it. */
struct descendants descendants_find(const struct descendants *spared);
/* Send a signal to each process that descendants_find() lists. Stopped processes also get SIGCONT, so that they handle
 * the signal. Returns the number of processes. */
size_t descendants_signal(int signum, const struct descendants *spared);

#endif
