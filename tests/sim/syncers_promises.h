/* Judges the promises of docs/reference/guarantees.md from outside, by the true state of the services:
 *
 *   - Changes that fail within the canary's time never have more than N hosts out of use at once.
 *   - A host that reaches the cluster is not shown as ok for long while its service fails, or has a local edit.
 *
 * The first promise has three conditions, and a host that misses one is *exempt* until its service works with other files:
 * its service worked before the change; the files were not sent as urgent; its report was not lost (syncers_model.h). */
#ifndef RFS_SIM_SYNCERS_PROMISES_H
#define RFS_SIM_SYNCERS_PROMISES_H

#include "syncers_machine.h"

/* `at_risk` may be NULL. It is about to load new files, so it counts as damaged whatever they do. */
void syncers_check_damage(const struct syncers_model *model, const struct syncer *at_risk);
/* The host is about to keep these files after their test. */
void syncers_check_kept(const struct syncer *m, const struct synced_files *files);
/* The agent of `m` has just been idle for `us`. */
void syncers_check_shown(struct syncer *m, uint64_t us);

#endif
