/* Commands such as `recover` and `takeover` continue the cluster without some of its nodes. This function first shows
 * the user whether those nodes may still be running. */
#ifndef RFS_RAFTCTL_CORE_SIGNS_H
#define RFS_RAFTCTL_CORE_SIGNS_H

#include "survey.h"

/* The survey `s` has sent a status request to each node. For each node except `own`, print the outcome, such as a
 * refused connection, and append it to the JSON array `others`. */
void signs_report(const struct ctl *ctl, const struct survey *s, raft_id own, json_t *others);

#endif
