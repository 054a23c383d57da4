/* Judges the promises of docs/reference/guarantees.md from outside, by the true state of the services:
 *
 *   - Changes that fail within the canary's time never have more than N hosts out of use at once.
 *   - A host that reaches the cluster is not shown as ok for long while its service fails.
 *
 * The first promise has three conditions, and a host that misses one is *exempt* until its service works with other files:
 * its service worked before the change; nobody has called the files urgent; its report was not lost (syncers_model.h). */
#ifndef RFS_SIM_SYNCERS_PROMISES_H
#define RFS_SIM_SYNCERS_PROMISES_H

#include "syncers_machine.h"

void syncers_check_damage(const struct syncers_model *model);
/* The agent of `m` has just been idle for `us`. */
void syncers_check_shown(struct syncer *m, uint64_t us);

#endif
