/* The check "sync". Unlike the other checks, it reads files of the cluster, and does not concern this host alone. */
#ifndef RFS_RAFTCTL_DOCTOR_ROLLOUTS_H
#define RFS_RAFTCTL_DOCTOR_ROLLOUTS_H

#include "../../client/survey.h"
#include "../core/ctl.h"
#include "facts/report.h"

/* Adds no finding if no directory is synced, and never a problem. */
void doctor_check_rollouts(struct ctl *connection, const struct survey *survey, struct report *r);

#endif
