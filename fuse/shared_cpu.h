/* Runs the event loop's thread on the processor of a program, for a moment.
 *
 * A program sleeps while it waits for a reply. If the mount runs on another processor, the program's
 * processor goes to sleep too, and waking it costs more than the whole rest of a cached request.
 * Moving to the program's processor does not suffice: at the next reply, Linux would move the program
 * to an idle one. But Linux counts a processor as idle while it runs only threads of the policy
 * SCHED_IDLE. So the thread also takes this policy.
 *
 * Such a thread does not run while others need its processor. Therefore a guard thread restores its
 * policy after SHARED_CPU_LIMIT_NS. The guard sleeps at all other times. */
#ifndef RFS_FUSE_SHARED_CPU_H
#define RFS_FUSE_SHARED_CPU_H

#include <stdbool.h>

#define SHARED_CPU_LIMIT_NS 1000000

struct shared_cpu;

/* All functions must be called in the thread that has called this one. */
struct shared_cpu *shared_cpu_new(void);
void shared_cpu_free(struct shared_cpu *s); /* not between entering and leaving */

/* Move to processor `cpu`. A thread or process that is created before shared_cpu_leave() would keep the
 * policy. Returns false, and changes nothing, if:
 *   - the user has excluded this processor, or has given the thread another policy than SCHED_OTHER;
 *   - the thread could not leave SCHED_IDLE again, which needs CAP_SYS_NICE;
 *   - the guard, which the first call starts, does not run yet. */
bool shared_cpu_enter(struct shared_cpu *s, int cpu);

/* Restore the policy after a successful shared_cpu_enter(). False: the guard has already done so. */
bool shared_cpu_leave(struct shared_cpu *s);

#endif
