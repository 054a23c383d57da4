/* The simulated connections between nodes. As in src/node/peer.c, each node sends over a connection that it has opened
 * itself. A connection opens only if the node dials the right address (moves.h), each end accepts the other's
 * certificate (certs.h), and the receiver accepts the hello message (clones.h). In a run with degraded links (lines.h),
 * it also needs a simulated TCP connection (peers.c). */
#ifndef RFS_SIM_CONNECTIONS_H
#define RFS_SIM_CONNECTIONS_H

#include "node.h"

void connections_start(struct sim *s);
/* Whether the connection from `from` to `to` is open at both ends. */
bool connection_is_up(const struct sim_node *from, const struct sim_node *to);
/* Whether the last attempt of `from` to connect to `to` was refused during the exchange of certificates and hello
 * messages. */
bool connection_was_refused(const struct sim_node *from, const struct sim_node *to);
/* Whether a network fault blocks the packets from `from` to `to`. */
bool connection_is_blocked(const struct sim_node *from, const struct sim_node *to);
/* Break the connection. `from` notices that soon, and reconnects. */
void connection_cut(const struct sim_node *from, const struct sim_node *to);
/* Like connection_cut(), but `from` notices immediately if it is running. Do not call this during a turn of the event
 * loop of `from`. */
void connection_reset(struct sim_node *from, const struct sim_node *to);
/* Simulate the handshake: exchange the certificates and the hello message. Returns whether the connection is now
 * open. */
bool connection_greet(struct sim_node *from, struct sim_node *to);

#endif
