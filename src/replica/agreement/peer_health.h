/* Remembers from which other nodes this node receives messages, and what each last reported about its health.
 *
 * A node's status includes these reports. So a client that cannot reach a node can learn about it from any node that
 * can (src/client/health/view.h). A leader also uses the reports to choose its successor (peer_links.h). */
#ifndef RFS_REPLICA_PEER_HEALTH_H
#define RFS_REPLICA_PEER_HEALTH_H

#include "../core/core.h"

#define PEER_KEEP_ALIVES_MAX (4 * RAFT_MEMBERS_MAX)

struct peer_health;

struct peer_health *peer_health_new(struct core *core);
void peer_health_free(struct peer_health *ph);

/* Call this for each message from node `from`. */
void peer_health_receive(struct peer_health *ph, raft_id from, const struct wire_message *m);
/* Call this when the incoming connection from node `id` has closed. */
void peer_health_forget(struct peer_health *ph, raft_id id);
/* Call this when this node has opened a connection to node `id`. */
void peer_health_reached(struct peer_health *ph, raft_id id);
/* Get the nodes that need a keep-alive now, because this node sends them no periodic messages (comparison.h): connected
 * nodes that this node's log does not list yet, and all members while comparison_is_paused(). Returns their number.
 * Call this in each turn of the event loop. */
size_t peer_health_due_keep_alives(struct peer_health *ph, bool is_paused,
                                   raft_id ids[PEER_KEEP_ALIVES_MAX]);

/* Call this when this node has refused a connection from node `id`, because that node has lost its data. */
void peer_health_note_refusal(struct peer_health *ph, raft_id id);
/* Whether this node refused a connection from node `id` in the last few seconds, and has no recent health report from
 * it. */
bool peer_health_was_refused(struct peer_health *ph, raft_id id);

/* Extend the idle timeout for node `id` by `slack_ms`, because the link to it is degraded. */
void peer_health_set_slack(struct peer_health *ph, raft_id id, uint32_t slack_ms);

/* The time since the last message of node `id`, or 0 if none has arrived. */
uint64_t peer_health_silence_ms(const struct peer_health *ph, raft_id id);
/* Whether node `id` is still considered alive, given that its last message arrived at `heard_ms` (on the clock of
 * core_raft_ms()). */
bool peer_health_is_recent(const struct peer_health *ph, raft_id id, uint64_t heard_ms);
/* Get the nodes from which messages arrive. Returns their number. */
size_t peer_health_list_heard(const struct peer_health *ph, raft_id ids[WIRE_CONTACTS_MAX]);
/* Returns the last health report of node `id`, or NULL if there is no recent one. */
const struct wire_health *peer_health_of(const struct peer_health *ph, raft_id id);
/* Whether node `id` has sent a recent health report that shows no problem with its disk or data. */
bool peer_health_is_sound(const struct peer_health *ph, raft_id id);

#endif
