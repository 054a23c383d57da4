/* Looks for damage in the directory of a stopped node. Changes nothing. Shows its progress if
 * standard error is a terminal. */
#ifndef RFS_DATADIR_CHECK_H
#define RFS_DATADIR_CHECK_H

#include "../config/config.h"
#include "backup_file.h"

enum datadir_state {
	DATADIR_STATE_IN_PLACE,
	/* The node has received a complete Raft snapshot, and switches to it when it starts. */
	DATADIR_STATE_RECEIVED,
	/* There is no store. The node builds one from its log when it starts. */
	DATADIR_STATE_MISSING,
};

/* What an undamaged directory contains. */
struct datadir_finding {
	bool unmade; /* there is no data yet: raftd was stopped before it created the log */
	char cluster[CONFIG_NAME_MAX + 1];
	raft_id node_id;
	raft_term term;
	raft_index log_first, log_last;
	uint64_t segments, log_bytes;
	bool torn;           /* the last write to the log is incomplete */
	char torn_text[160]; /* the log file and the offset of the incomplete write */
	enum datadir_state state;
	raft_index applied;
	uint64_t digest, inodes;
};

/* Verify the log and the store in `dir`, and describe them in *f. Errors: RFS_ECORRUPT; RFS_EVERSION; -EBUSY: a node
 * uses the directory; -errno. */
[[nodiscard]] int datadir_check(const char *dir, struct datadir_finding *f, struct rfs_err *err);

#endif
