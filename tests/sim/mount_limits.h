/* The errors and clock rates that all loads with mounts or locks tolerate. Each limit is an excuse (excuses.h). */
#ifndef RFS_SIM_MOUNT_LIMITS_H
#define RFS_SIM_MOUNT_LIMITS_H

#include "host.h"

struct process; /* kernel.h */

uint64_t mount_draw_clock_rate(struct sim *s); /* returns a random `rate` for load_add_host() */

/* Check the result of a client's request that had this timeout. Fails the run unless `result` is a success, or means that
 * the cluster was full or unavailable (availability.h), and that is true. The caller must first handle the errors that
 * are normal results, such as EAGAIN. */
void mount_check_result(const struct sim_host *h, int result, uint64_t timeout_ms);
/* The same for the system call of `p`, which has just returned. Without timeout= and read=available, no outage explains
 * an error. A signal explains one only if it ends the program, or the wait for a lock. */
void mount_check_syscall(const struct process *p);
/* Like mount_check_result(), for a change of randomly chosen names or inodes. Also accepts errors that depend on the
 * state of the tree, such as ENOENT. */
void mount_check_random_change(const struct sim_host *h, int result, uint64_t timeout_ms);

#endif
