/* The connections between nodes. As in src/node/peer.c, each node sends over a connection that it has opened itself.
 * A connection opens only if the node dials the right address (moves.h), each end accepts the other's certificate
 * (certs.h), and the receiver accepts the hello (clones.h). In a run with lines, it also needs a pipe (peers.c). */
#ifndef RFS_SIM_CONNECTIONS_H
#define RFS_SIM_CONNECTIONS_H

#include "node.h"

void connections_start(struct sim *s);
/* Whether both ends still have the connection. */
bool connection_is_open(const struct sim_node *from, const struct sim_node *to);
/* Whether the last exchange of certificates and hellos has ended with a refusal. */
bool connection_was_refused(const struct sim_node *from, const struct sim_node *to);
bool connection_is_blocked(const struct sim_node *from,
                           const struct sim_node *to); /* by the network */
/* End the connection. `from` notices that soon, and connects again. */
void connection_cut(const struct sim_node *from, const struct sim_node *to);
/* The same, but `from` notices it now if it runs. Do not call this during a turn of `from`. */
void connection_reset(struct sim_node *from, const struct sim_node *to);
/* Exchange the certificates and the hello. Returns whether the connection is open now. */
bool connection_greet(struct sim_node *from, struct sim_node *to);

#endif
