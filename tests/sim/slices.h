/* Makes nodes apply each log entry in slices of a few records, and makes some entries take long. Messages, requests and
 * faults then arrive in the middle of an entry.
 *
 * With `slow_entries`, these are the only fault, and they must be harmless: the leader stays, no session ends, no
 * write times out, a client keeps its lock, and the mounts keep their cache leases. The client also keeps its lock if
 * the leadership is transferred in the middle of an entry. */
#ifndef RFS_SIM_SLICES_H
#define RFS_SIM_SLICES_H

#include "loads.h"
#include "node.h"

extern const struct load_kind slow_entries_load;

/* Returns how many records a node may process in one slice of an entry, for struct replica_opts. */
uint32_t slices_choose_records(const struct sim *s);
/* Whether the node is in the middle of applying a slow log entry, and must wait before it continues. */
bool slices_must_wait(struct sim_node *v);
void slices_check_turn(struct sim_node *v);

#endif
