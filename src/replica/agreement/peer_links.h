/* Watches the links from this node to the other members (docs/internals/links.md).
 *
 * This part probes each link with packets of full size, and replaces a connection that is stuck. It lengthens Raft's
 * timeouts by the slack of the links. A leader whose links are poor hands over to a voter with good ones. */
#ifndef RFS_REPLICA_PEER_LINKS_H
#define RFS_REPLICA_PEER_LINKS_H

#include "../core/core.h"

struct peer_health;
struct peer_links;

struct peer_links *peer_links_new(struct core *core, struct peer_health *health);
void peer_links_free(struct peer_links *pl);

/* Call this when this node has opened a connection to node `id`, before it sends anything there. */
void peer_links_reached(struct peer_links *pl, raft_id id);
/* Call this in each turn. Returns true, a few times a second, while this node leads, and its commits wait for entries
 * that are crossing slow links. */
bool peer_links_work(struct peer_links *pl);
uint64_t peer_links_wake_ms(const struct peer_links *pl);

/* Whether bulk data is moving from this node to node `id`, or from there to here. */
bool peer_links_is_sending(const struct peer_links *pl, raft_id id);
bool peer_links_is_receiving(const struct peer_links *pl, raft_id id);
/* Whether the other node `id` reports no fault, and has links to a majority that are not poor. */
bool peer_links_would_keep_lead(const struct peer_links *pl, raft_id id);
uint32_t peer_links_slack_ms(const struct peer_links *pl, raft_id id); /* see quality_slack_ms() */
void peer_links_get_health(const struct peer_links *pl, struct wire_health *h); /* sets h->links */

#endif
