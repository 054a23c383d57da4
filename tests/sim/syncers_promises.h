/* Checks the guarantees for `raftctl sync` (docs/reference/guarantees.md) against the true state of the simulated
 * services, not against the agents' reports:
 *
 *   - At most N hosts (--at-a-time) are disturbed at once: sync reloads their working service for whatever reason, or
 *     a change that fails within the canary's test has damaged it.
 *   - sync starts no service that it has not ended.
 *   - A host that reaches the cluster is not shown as ok for long while its service fails or it has a local edit.
 *
 * The first guarantee has three conditions: the host could test the change, the files were not marked as
 * urgent, and the host's report was not lost (syncers_model.h). A host that does not meet all three is *exempt*: it is
 * not counted until its service works with other files. */
#ifndef RFS_SIM_SYNCERS_PROMISES_H
#define RFS_SIM_SYNCERS_PROMISES_H

#include "syncers_machine.h"

void syncers_check_damage(const struct syncers_model *model);
/* Call this when sync is about to start the service: itself, or through a reload command that is a restart. */
void syncers_check_start(const struct syncer *m, bool is_by_reload);
/* Call this when the host is about to keep `files` after their test. Fails the run if the canary's test should have
 * rejected them. */
void syncers_check_kept(const struct syncer *m, const struct synced_files *files);
/* Call this when the agent of `m` has been idle for `us`. Fails the run if the host has been wrongly shown as ok for
 * too long. */
void syncers_check_shown(struct syncer *m, uint64_t us);

#endif
