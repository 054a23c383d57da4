/* `raftctl drill` uses this code to check that a takeover would work: the standbys must be up to date, and clients must
 * be able to reach them. The data of the tested standby is checked separately, in delegated/run_drill.c. */
#ifndef RFS_SITES_READINESS_H
#define RFS_SITES_READINESS_H

#include "../raftctl/core/survey.h"

/* Check that a takeover by `standby` would work, and that all standbys are up to date. Prints one line for each check,
 * and returns the number of problems. */
unsigned readiness_report(struct ctl *ctl, const struct survey *s,
                          const struct survey_node *standby);

#endif
