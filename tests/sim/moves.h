/* Moves nodes to new addresses. It also simulates the connections between nodes, which succeed only if a replica dials
 * the right address. In simulations without moves, all nodes are always connected.
 *
 * A node that moves gets a new cluster file. The other nodes keep their old cluster files. If all nodes move at once,
 * each gets only its own new address and that of one contact node, the same for all. */
#ifndef RFS_SIM_MOVES_H
#define RFS_SIM_MOVES_H

#include "node.h"

void moves_start(struct sim *s); /* call this before the nodes start */
void moves_free(struct sim *s);
void moves_work(struct sim *s); /* handles the event SIM_MOVES */

/* The address of node `at` in the cluster file of `v`; valid until the next call. */
const char *moves_listed_address(const struct sim_node *v, unsigned at);
/* Give the replica of `v` the addresses in its cluster file. Call this when the node starts. */
void moves_node_started(struct sim_node *v);
bool moves_is_connected(const struct sim_node *from, unsigned to);
/* Close the connection from `from` to sim.nodes[to]. `from` then connects again. */
void moves_close_connection(const struct sim_node *from, unsigned to);
/* NULL if no node listens on that port. */
struct sim_node *moves_find_node(struct sim *s, uint16_t port);
/* Returns what the simulation must still wait for on node `v` before it can end, or NULL. */
const char *moves_find_work(const struct sim_node *v);

#endif
