/* Decides which changes the history can undo. The history stores *points*, which are states of the whole tree. The
 * leader chooses whether a change gets a point before and after it, and writes that choice into the change's log entry
 * (docs/internals/past.md, "Which changes get points").
 *
 * The rate limits behind this choice are only in the leader's memory, and no other node depends on them. So these rules
 * can change without a new protocol version. */
#ifndef RFS_REPLICA_BUDGET_H
#define RFS_REPLICA_BUDGET_H

#include "../../model/command.h"

struct budget;
struct store;

struct budget *budget_new(void);
void budget_free(struct budget *b);
/* Choose which history points the change `op` gets. Call this once for each change, in the order of the log. `now_ns`
 * may come from any clock that never goes back. */
struct point_policy budget_choose(struct budget *b, struct store *s,
                                  const struct store_origin *origin, uint64_t session,
                                  const struct fs_op *op, uint64_t now_ns);
/* Call this after each proposal to Raft. If the log was full and has refused the proposal, pass false for `is_in_log`.
 * The charges for its changes are then refunded, because the changes will be proposed again. */
void budget_settle(struct budget *b, bool is_in_log);

#endif
