/* Shows what this host has seen of the other nodes, before a command gives them up. */
#ifndef RFS_RAFTCTL_CORE_SIGNS_H
#define RFS_RAFTCTL_CORE_SIGNS_H

#include "survey.h"

/* Print a line about each node except `own`, and add an object for it to the JSON array `others`. */
void signs_report(const struct ctl *ctl, const struct survey *s, raft_id own, json_t *others);
/* Whether node `n` has answered, and its log ends later than at `last`. */
bool signs_show_newer_log(const struct survey_node *n, struct raft_pos last);

#endif
