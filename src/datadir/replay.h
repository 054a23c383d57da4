/* Applies the log of a stopped node to its store. Private to this folder. */
#ifndef RFS_DATADIR_REPLAY_H
#define RFS_DATADIR_REPLAY_H

#include "../store/store.h"
#include "../wal/wal.h"

/* Apply the entries after store_applied() up to `last`, whether or not the cluster has committed them. Does not call
 * store_commit(), so the store on disk does not change.
 * Errors: RFS_ECORRUPT, also if the log does not continue from the last applied entry; RFS_EVERSION. */
[[nodiscard]] int replay_log(struct store *store, struct wal *wal, raft_index last,
                             struct rfs_err *err);

#endif
