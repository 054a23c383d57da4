/* Begins a new *epoch* in the data directory of a stopped node, as the last step of `raftctl restore` and `raftctl
 * recover`. The log indexes and inode numbers of an epoch are above all that the cluster has used before. */
#ifndef RFS_DATADIR_NEW_EPOCH_H
#define RFS_DATADIR_NEW_EPOCH_H

#include "../raft/raft.h"
#include "../store/store.h"
#include "../wal/wal.h"

struct new_epoch {
	raft_term term; /* higher than every term in the log and in the store */
	const struct raft_conf *conf;
	/* The current time and a random number, from which store_choose_epoch() derives the epoch's first log index. */
	uint64_t date_ns, random;
	raft_index index; /* the epoch's first log index; 0: let store_choose_epoch() choose it */
};

/* Give the store the new epoch's first log index and members, and write the store to disk. Then replace the log with
 * one that begins at that index. After an error or a crash, the store is either unchanged or in the new epoch. If only
 * the log is still old, raftd replaces it at the next start. */
[[nodiscard]] int new_epoch_write(struct store *s, struct wal *wal, const struct new_epoch *e,
                                  struct rfs_err *err);

/* Call `work`. If raftctl runs as root, first switch to the user who owns the nearest existing directory above the
 * absolute `path`. raftd usually runs as a dedicated user, and could not use new files that belong to root. Returns the
 * result of `work`, or a negative errno. */
[[nodiscard]] int new_epoch_as_owner(const char *path, int (*work)(void *ctx, struct rfs_err *err),
                                     void *ctx, struct rfs_err *err);

#endif
