/* Reconsiders all unanswered requests when an outage begins or ends. */
#ifndef RFS_FUSE_REROUTE_H
#define RFS_FUSE_REROUTE_H

#include "../state/mount_state.h"

/* After the mount has lost or regained its quorum, or has a new session: send unanswered reads to the place that can
 * answer them now, and continue the requests that have waited. */
void requests_reroute(struct mount *m);

#endif
