/* The step that `raftctl recover` and `takeover` share: apply the whole log of a stopped node, record the split
 * (src/roster/split.h), and begin a new epoch (new_epoch.h). */
#ifndef RFS_DATADIR_RECOVERY_H
#define RFS_DATADIR_RECOVERY_H

#include "new_epoch.h"

struct recovery {
	const struct file_ops *files;
	const char *dir;
	const struct wal_recovered *log;
	const struct raft_conf *before, *after;
	raft_term term_step;
	bool is_takeover, is_diverged;
	uint64_t date_ns, random;
};

/* Rewrite the store of a stopped node for `raftctl recover` or `takeover`. The node begins a new epoch (new_epoch.h).
 * The epoch's term and first log index are high enough to win against every other side of a split that the node knows
 * of. After an error or a crash, the store is either unchanged, or is in the new epoch and records the split. */
[[nodiscard]] int recovery_write(struct store *s, struct wal *wal, const struct recovery *r,
                                 struct rfs_err *err);

#endif
