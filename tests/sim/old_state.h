/* Runs with the setting `old_state` begin with the data of a stopped cluster that used a protocol version below
 * FS_VERSION_MIN. Today's nodes cannot write such data, so the simulator writes their logs and stores itself.
 *
 * The logs have a common beginning that is committed. Their tails have different lengths, belong to two terms, and
 * contain tentative entries with and without a decision. Each store has applied a different part of the beginning.
 * One more node is empty, and joins later. With `missing_founder`, one node of the old cluster never starts.
 *
 * A new cluster also begins below FS_VERSION_MIN, so the two checks of leaders apply to all runs. */
#ifndef RFS_SIM_OLD_STATE_H
#define RFS_SIM_OLD_STATE_H

#include "node.h"

/* Write the data of the founders. Call this before they first start. */
void old_state_write(struct sim *s);
/* Let the founders record each other's incarnations, as they had before the stop. Call this after their first start. */
void old_state_introduce_founders(struct sim *s);
/* Whether `v` is the founder that never starts. */
bool old_state_is_missing(const struct sim_node *v);

/* Check that a leader below FS_VERSION_MIN appends nothing that an old protocol version would give another meaning. */
void old_state_check_append(const struct sim_node *v, const struct raft_entry *e);
/* Check that a leader below FS_VERSION_MIN raises the version without waiting for all members. Call this after each turn. */
void old_state_check_rise(struct sim_node *v);
/* Returns why the run cannot end with the protocol version of `v`, or NULL. */
const char *old_state_find_work(const struct sim_node *v);

#endif
