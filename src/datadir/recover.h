/* Rewrites the directory of a stopped node, the *survivor*, so that the cluster continues with fewer members after a
 * majority was lost (docs/guide/recovery.md). Call the functions in the order of this file.
 *
 * If root calls them, they access the files as the owner of the directory. */
#ifndef RFS_DATADIR_RECOVER_H
#define RFS_DATADIR_RECOVER_H

#include "survivor.h"

struct raft_conf;

/* Lock and read the data directory `dir`, an absolute path. Like raftd, remove an incomplete last write from the log.
 * The cluster file `file` is borrowed until survivor_close(). It may be NULL if the membership has ever changed,
 * because the data then has the members' addresses. Errors: -EBUSY: a node uses the directory; RFS_EIDENTITY: `file`
 * belongs to another cluster; RFS_ECONFIG; RFS_ECORRUPT; -errno. */
[[nodiscard]] int survivor_open(struct survivor **out, const char *dir, const struct config *file,
                                struct rfs_err *err);

/* Now choose the members, with the functions of survivor.h. */

/* Perform the recovery. Migrate the directory if the first release wrote it, apply the whole log, and begin a new epoch
 * (new_epoch.h) with the new voters. After an error or a crash, the store is either unchanged or in the new epoch. */
[[nodiscard]] int survivor_recover(struct survivor *s, struct rfs_err *err);

void survivor_close(struct survivor *s);

/* Run a complete recovery, from survivor_open() to survivor_close(), for a standby that takes over. `members` becomes
 * the new Raft configuration. */
[[nodiscard]] int survivor_take_over(const char *dir, const struct config *file,
                                     const struct raft_conf *members, raft_term term_step,
                                     struct rfs_err *err);

#endif
