/* Waits until the standbys have become voters after a takeover or a switchover. */
#ifndef RFS_SITES_VOTES_H
#define RFS_SITES_VOTES_H

#include "../raftctl/core/survey.h"

#define VOTES_GRACE_MS 500u

/* Wait until all nodes in ask->members are voters, and the membership change is complete. The timeout restarts whenever
 * one of these nodes makes progress in catching up. Returns the status of all nodes, or NULL after a timeout or
 * Ctrl-C. */
const struct survey *votes_wait(struct ctl *ctl, const struct wire_admin *ask);
/* Print the voters, the standbys, and the cluster's health. With --json, print the JSON `object` instead, after adding
 * the voters, the standbys and the leader to it. Takes ownership of `object`. */
void votes_print(const struct ctl *ctl, const struct survey *s, json_t *object);

#endif
