/* Makes nodes apply each log entry in slices of a few records, and makes some entries take long. Messages, requests and
 * faults then arrive in the middle of an entry.
 *
 * With SLICES_ONLY, slow entries are the only fault, and they must be harmless: the leader stays, no session ends, no
 * write times out, a client keeps its lock, and the mounts keep their cache leases. The client also keeps its lock if
 * the leadership is transferred in the middle of an entry. */
#ifndef RFS_SIM_SLICES_H
#define RFS_SIM_SLICES_H

#include "node.h"

enum sim_slices_mode { SLICES_NONE, SLICES_AND_FAULTS, SLICES_ONLY };

/* Change the simulation's settings so that slow entries are the only fault, and turn off most workloads. */
void slices_adjust_plan(struct sim_plan *p);
void slices_start(struct sim *s);
void slices_end(struct sim *s); /* call this when the simulator stops injecting faults */
void slices_free(struct sim *s);

/* Returns how many records a node may process in one slice of an entry, for struct replica_opts. */
uint32_t slices_choose_records(const struct sim *s);
/* Whether the node is in the middle of applying a slow log entry, and must wait before it continues. */
bool slices_must_wait(struct sim_node *v);
void slices_check_turn(struct sim_node *v);
void slices_check_command(struct sim *s, const struct store_cmd *cmd);

#endif
