/* Monitors the network links from this node to the other members (docs/internals/consensus.md).
 *
 * This module probes each link with full-size packets, and replaces a connection that is stuck. A slow or lossy link
 * can be silent for longer than a good one, although it works. That extra time is the link's *slack*, and this module
 * adds it to Raft's timeouts. A leader whose links are degraded transfers the leadership to a voter with good links. */
#ifndef RFS_REPLICA_PEER_LINKS_H
#define RFS_REPLICA_PEER_LINKS_H

#include "../core/core.h"

struct peer_health;
struct peer_links;

struct peer_links *peer_links_new(struct core *core, struct peer_health *health);
void peer_links_free(struct peer_links *pl);

/* Call this when this node has opened a connection to node `id`, before it sends anything there. */
void peer_links_reached(struct peer_links *pl, raft_id id);
/* Call this in each turn of the event loop. It samples the links a few times a second. Returns true if this node is the
 * leader, and this call's sample shows that commits are delayed by entries in transit on slow links. A call that takes
 * no sample returns false. */
bool peer_links_work(struct peer_links *pl);
uint64_t peer_links_wake_ms(const struct peer_links *pl);

/* Whether this node is sending a large amount of data to node `id`, or receiving it from node `id`, and that transfer
 * is making progress. */
bool peer_links_is_sending(const struct peer_links *pl, raft_id id);
bool peer_links_is_receiving(const struct peer_links *pl, raft_id id);
/* Whether node `id` could stay the leader after being elected. That requires three things: the node is not a witness,
 * it reports no problem with its disk or data, and it reaches a majority of the voters over links that are not
 * degraded. */
bool peer_links_would_keep_lead(const struct peer_links *pl, raft_id id);
/* The time by which timeouts for node `id` are extended because its link is slow or lossy; see quality_slack_ms(). */
uint32_t peer_links_slack_ms(const struct peer_links *pl, raft_id id);
/* Set h->links, the part of this node's health report that describes its links. */
void peer_links_get_health(const struct peer_links *pl, struct wire_health *h);

#endif
