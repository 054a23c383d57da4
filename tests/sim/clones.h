/* Simulates a cloned virtual machine: starts a copy of a node at another address while the original still runs. The
 * clone gets the original's disk, and sometimes its memory. The other nodes connect only to the original, because the
 * log has its address.
 *
 * In such a simulation, the real code of src/replica/agreement/runs.h checks all connections between nodes. No node may
 * accept the clone while the original answers, and the clone must find out that it is a clone. The original must never
 * conclude that it is a clone. All other invariants must hold, too.
 *
 * With `clone=2`, `recover` runs on the clone's disk behind a firewall, which opens while the original is healthy. The
 * original must never stop for that copy, nor a node that knows it as one. In the end all nodes serve, and both sides
 * have warned. */
#ifndef RFS_SIM_CLONES_H
#define RFS_SIM_CLONES_H

#include "node.h"

void clones_start(struct sim *s); /* call this before the nodes start */
void clones_free(struct sim *s);
void clones_work(struct sim *s); /* handles the event SIM_CLONES */
/* Whether node `v` accepts the new connection of `from`, or the message `m`. */
bool clones_accept_hello(struct sim_node *v, struct sim_node *from);
bool clones_admit(struct sim_node *v, const struct sim_message *m);
/* Call this when the process of `v` was killed. The other nodes then see its connections close. */
void clones_node_killed(const struct sim_node *v);
/* Call this when `v` has opened a connection to the node `to`. */
void clones_note_reached(struct sim_node *v, const struct sim_node *to);
/* The simulation cannot end until the clone has recognized that it is a clone. Returns a text that says so, or NULL. */
const char *clones_find_work(const struct sim *s);

/* ---- recovered_clone.c ---- */

struct recovered_clone {
	struct sim_node *node; /* NULL: the clone was not recovered */
	bool is_open;          /* its firewall */
	bool has_warned;       /* a node of the original cluster */
	bool has_noted_peers;
	uint64_t peers
	        [SIM_NODES_MAX]; /* the incarnations of the other members when the disk was cloned */
	bool is_ignored_by[SIM_NODES_MAX];
	uint64_t lives[SIM_NODES_MAX]; /* in which the nodes were last seen */
};

bool clones_is_behind_firewall(const struct sim_node *v);
void recovered_clone_work(struct recovered_clone *c);
const char *recovered_clone_find_work(const struct recovered_clone *c);

#endif
