/* Events: committed changes as `raftctl watch` and mounts receive them.
 *
 * Every node keeps the latest events. Every node has the same events under the same positions
 * (index of the entry, number within the entry), so a client can continue a watch at another node.
 * After a restart, a node has only the events since its last flush. A client that requests older
 * events receives the range of the missing ones.
 *
 * Each event is checked against the client's rights when it is sent. `was_current`: see
 * replica_was_current(); until then, clients that rules can limit get no events. */
#ifndef RFS_REPLICA_EVENTS_H
#define RFS_REPLICA_EVENTS_H

#include "client.h"

struct events;

struct events *events_new(struct core *core);
void events_free(struct events *ev);

/* The state machine was opened or replaced: drop all events. */
void events_begin(struct events *ev);
/* Add the event of a changed inode. The state machine calls this as store_opts.on_change. */
void events_add(struct events *ev, const struct store_change *c);

/* Handle a client's request to begin or end a watch, or for the latest events. Error:
 * RFS_EPROTO. */
[[nodiscard]] int events_handle(struct events *ev, struct replica_client *c,
                                const struct wire_watch *q, bool was_current, struct rfs_err *err);
void events_client_lost(struct events *ev, const struct replica_client *c);

/* At the end of each turn: send new events to the clients. Returns true if there are more. */
bool events_send(struct events *ev, bool was_current);
/* In the middle of an entry: send only the empty messages that show that a watch still works. */
void events_send_heartbeats(struct events *ev);
/* When to call events_send() again at the latest, so that it can send postponed events, or an
 * empty message to clients with a watch; UINT64_MAX: there is no watch. */
uint64_t events_wake_ms(const struct events *ev);

#endif
