/* Notices that the cluster has lost a state that this client has seen. That happens if the nodes were rolled back to
 * old disk images, or if the client has read from a node whose data conflicts with the majority's. The cluster then
 * uses log indexes, inode numbers, versions and session ids a second time.
 *
 * Replies and events carry the *fingerprint* of the node's state: its log position and its digest. The client keeps the
 * newest one in links.question, and sends it with each status request, which is the first message of each connection.
 * The client accepts a node as the leader only if that node has passed through this state. Until then, it sends that
 * node only the renewals of locks. A node that is merely behind proves no loss. So the client forgets what it knows only
 * when a majority has confirmed the node's different state (WIRE_SEEN_LOST). */
#ifndef RFS_CLIENT_SEEN_H
#define RFS_CLIENT_SEEN_H

#include "links/link.h"

struct client;

void seen_note_state(struct links *ls, const struct wire_fingerprint *state);
/* After a handover (handover.h), load the fingerprints of the cluster states that the old process had seen. The client
 * sends no change until the leader has confirmed that the cluster still has these states. */
void seen_inherit(struct client *c, const struct wire_fingerprint *newest,
                  const struct wire_fingerprint *elsewhere);
/* Reset the client after the cluster was rolled back: forget all that the client has seen, and continue from `state`.
 * Close all connections first, because replies from before the rollback may still arrive on them. */
void seen_go_back(struct client *c, const struct wire_fingerprint *state);

#endif
