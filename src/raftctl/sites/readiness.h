/* Checks what a takeover needs besides a good copy of the data. */
#ifndef RFS_RAFTCTL_SITES_READINESS_H
#define RFS_RAFTCTL_SITES_READINESS_H

#include "../core/survey.h"

/* Print a line for each check of `standby` and the other standbys. Returns the number of problems. */
unsigned readiness_report(struct ctl *ctl, const struct survey *s,
                          const struct survey_node *standby);

#endif
