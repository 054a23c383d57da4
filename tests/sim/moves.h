/* Moves nodes to new addresses, with the real `raftctl move`, or by a reboot with an edited cluster file.
 *
 * A node that moves gets a new cluster file. The other nodes keep their old cluster files. If all nodes move at once,
 * each gets only its own new address and that of one contact node, the same for all. */
#ifndef RFS_SIM_MOVES_H
#define RFS_SIM_MOVES_H

#include "node.h"

void moves_start(struct sim *s); /* call this before the nodes start */
void moves_stop(struct sim *s);  /* kills each `raftctl move` that still runs */
void moves_free(struct sim *s);
void moves_work(struct sim *s); /* handles the event SIM_MOVES */

/* The address of node `at` in the cluster file of `v`; valid until the next call. */
const char *moves_listed_address(const struct sim_node *v, unsigned at);
/* Give the replica of `v` the addresses in its cluster file. Call this when the node starts. */
void moves_node_started(struct sim_node *v);
/* Let `from` choose its next address for `to`, and return whether `to` listens there. */
bool moves_dials_right_address(struct sim_node *from, const struct sim_node *to);
/* Whether each node has the present address of each member in its configuration. */
bool moves_are_settled(const struct sim *s);
/* Write the present addresses into the cluster file of `v`, as an operator would. */
void moves_update_file(const struct sim_node *v);
/* NULL if no node listens on that port. */
struct sim_node *moves_find_node(struct sim *s, uint16_t port);
struct sim_node *moves_find_address(struct sim *s, const char *address);
/* Let the administrator run `raftctl move` on the host of `v`, with an address that no node has had. */
void moves_move_node(struct sim_node *v);
/* Reboot the machine of `v` at such an address at once, without the checks of `raftctl move`. */
void moves_move_unchecked(struct sim_node *v);
/* Returns what the simulation must still wait for on node `v` before it can end, or NULL. */
const char *moves_find_work(const struct sim_node *v);

#endif
