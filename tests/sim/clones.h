/* Starts a copy of a node at another address while the original runs, with or without its memory. The
 * other nodes connect only to the original, because the log has its address.
 *
 * In such a run, all connections between nodes pass the guard of src/replica/agreement/runs.h. The clone must not
 * get in while the original answers, and must find out what it is. The original must never take itself
 * for a clone. All other invariants hold, too. */
#ifndef RFS_SIM_CLONES_H
#define RFS_SIM_CLONES_H

#include "node.h"

void clones_start(struct sim *s); /* before the nodes start */
void clones_free(struct sim *s);
void clones_work(struct sim *s); /* SIM_CLONES */
/* Handle the hello before `m`, if it has one. Returns whether `v` takes the message. */
bool clones_admit(struct sim_node *v, const struct sim_message *m);
void clones_node_killed(const struct sim_node *v); /* its kernel closes its connections */
void clones_link_lost(const struct sim_node *v, unsigned to); /* `v` will open it again */
/* Why the clone is not ready for the end of the run, or NULL if it is. */
const char *clones_find_work(const struct sim *s);

#endif
