/* Makes a backup from the directory of a stopped node, and changes nothing there.
 *
 * Like `raftctl recover`, it applies all entries of the node's log, even those that were not committed. */
#ifndef RFS_DATADIR_STOPPED_BACKUP_H
#define RFS_DATADIR_STOPPED_BACKUP_H

#include <stddef.h>
#include "../base/err.h"
#include "../entry/entry.h"

struct stopped_backup {
	const char *dir;
	bool with_history;
	/* This process already holds the directory's lock: its node is running, but accepts no more log entries. */
	bool is_locked;
	/* Called with each chunk of the backup. An error aborts the backup. */
	int (*on_chunk)(void *ctx, const void *p, size_t n, struct rfs_err *err);
	void *ctx;

	/* Results: */
	raft_id node_id;
	/* The index of the node's last log entry. The backup includes all entries up to it. Exception: with data of the
	 * first release, the backup has only the store, without the log's entries. */
	raft_index log_last;
};

/* Make the backup, and pass its chunks to b->on_chunk(). Errors: -EBUSY: a node uses the directory; RFS_ECORRUPT;
 * RFS_EVERSION; -errno; those of b->on_chunk(). */
[[nodiscard]] int stopped_backup_run(struct stopped_backup *b, struct rfs_err *err);

#endif
