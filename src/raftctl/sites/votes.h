/* Waits until the nodes of a takeover or a switchover vote. */
#ifndef RFS_RAFTCTL_SITES_VOTES_H
#define RFS_RAFTCTL_SITES_VOTES_H

#include "../core/survey.h"

#define VOTES_GRACE_MS 500u

/* Wait until standbys_have_votes() holds for `ask`, with no time limit while a node makes progress. Returns the last
 * survey, or NULL after a timeout or Ctrl-C. */
const struct survey *votes_wait(struct ctl *ctl, const struct wire_admin *ask);
/* Print the voters and the standbys, and the verdict. With --json, add them to `object` and print that. Takes
 * `object`. */
void votes_print(const struct ctl *ctl, const struct survey *s, json_t *object);

#endif
