/* Returns the leadership to a voter that an administrator prefers (raft_member.is_preferred).
 *
 * A leader that is not preferred hands over when a preferred voter has been healthy for the *patience*. Each time a
 * preferred leader loses the leadership soon after it got it, the patience doubles. So a node that fails whenever it
 * leads causes fewer and fewer elections. Every node watches the leaders, because any of them may lead next. */
#ifndef RFS_REPLICA_PREFERENCE_H
#define RFS_REPLICA_PREFERENCE_H

#include "../agreement/peer_links.h"
#include "../disk/slow_disk.h"

struct preference;

struct preference *preference_new(struct core *core, const struct peer_links *links,
                                  const struct slow_disk *slow_disk);
void preference_free(struct preference *pf);

/* Call this when a node has become the leader. */
void preference_note_leader(struct preference *pf, raft_id leader);
/* Call this a few times a second. */
void preference_work(struct preference *pf);

#endif
