/* Remembers which other nodes this node hears, and what each has last reported about its health.
 *
 * A node's status includes these reports. So a client learns about a node that it cannot reach from
 * any node that hears it (src/client/health/view.h). A leader also chooses its successor by them (peer_links.h). */
#ifndef RFS_REPLICA_PEER_HEALTH_H
#define RFS_REPLICA_PEER_HEALTH_H

#include "../core/core.h"

#define PEER_KEEP_ALIVES_MAX (4 * RAFT_MEMBERS_MAX)

struct peer_health;

struct peer_health *peer_health_new(struct core *core);
void peer_health_free(struct peer_health *ph);

/* Call this for each message of node `from`. */
void peer_health_receive(struct peer_health *ph, raft_id from, const struct wire_message *m);
/* Call this when the connection on which node `id` has sent its messages has ended. */
void peer_health_forget(struct peer_health *ph, raft_id id);
/* Call this when this node has opened a connection to node `id`. */
void peer_health_reached(struct peer_health *ph, raft_id id);
/* Get the nodes that need a keep-alive now, because they get no periodic comparison: connected nodes that this node's
 * log does not list yet, and all members while comparison_is_paused(). Returns their number. Call this in each turn. */
size_t peer_health_due_keep_alives(struct peer_health *ph, bool is_paused,
                                   raft_id ids[PEER_KEEP_ALIVES_MAX]);

/* Call this when this node has refused the hello of node `id`, which has lost its data. */
void peer_health_note_refusal(struct peer_health *ph, raft_id id);
bool peer_health_was_refused(struct peer_health *ph, raft_id id); /* in the last few seconds */

/* Node `id` may be silent for this much longer, because its link is poor. */
void peer_health_set_slack(struct peer_health *ph, raft_id id, uint32_t slack_ms);

/* The time since the last message of node `id`, or 0 if none has arrived. */
uint64_t peer_health_silence_ms(const struct peer_health *ph, raft_id id);
/* Whether node `id` still counts as running if its last message arrived at `heard_ms`, on the clock of core_raft_ms(). */
bool peer_health_is_recent(const struct peer_health *ph, raft_id id, uint64_t heard_ms);
/* Get the nodes from which messages arrive. Returns their number. */
size_t peer_health_list_heard(const struct peer_health *ph, raft_id ids[WIRE_CONTACTS_MAX]);
/* Returns the last health report of node `id`, or NULL if there is no recent one. Releases before 1.0.0 send none. */
const struct wire_health *peer_health_of(const struct peer_health *ph, raft_id id);
/* Whether there is such a report, and it names no fault of the node's disk or data. */
bool peer_health_is_sound(const struct peer_health *ph, raft_id id);

#endif
