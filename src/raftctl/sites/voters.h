/* Prints the result of a takeover or a switchover. */
#ifndef RFS_RAFTCTL_SITES_VOTERS_H
#define RFS_RAFTCTL_SITES_VOTERS_H

#include "../core/survey.h"

/* Print the voters, the standbys, and the cluster's health. With --json, print the JSON `object` instead, after adding
 * the voters, the standbys and the leader to it. Takes ownership of `object`. */
void voters_print(const struct ctl *ctl, const struct survey *s, json_t *object);

#endif
