/* The steps that every kind of log entry begins and ends with. */
#ifndef RFS_STORE_MACHINE_APPLY_H
#define RFS_STORE_MACHINE_APPLY_H

#include "../records/state.h"

/* Begin and end the changes of a log entry. Both return 0 or the error in s->fail. */
[[nodiscard]] int store_begin(struct store *s, struct raft_pos pos, struct rfs_err *err);
[[nodiscard]] int store_end(struct store *s, struct rfs_err *err);

#endif
