/* What a shell of survivor.h must provide and call. recover.c is the shell on real files, and the simulator has its own. */
#ifndef RFS_DATADIR_SURVIVOR_PRIV_H
#define RFS_DATADIR_SURVIVOR_PRIV_H

#include "../raft/conf.h"
#include "left_out.h"
#include "new_epoch.h"

struct wire_recovery;

/* The small files of the data directory. Each function gets survivor.ctx. */
struct survivor_shell {
	/* Make the cluster's first members the voters of the empty `conf`. */
	int (*read_founders)(void *ctx, struct raft_conf *conf, struct rfs_err *err);
	void (*cancel_yield)(void *ctx);
	int (*write_left_out)(void *ctx, const struct left_out *list, struct rfs_err *err);
	int (*write_end_of_log)(void *ctx, const struct wire_recovery *end, struct rfs_err *err);
};

/* The shell sets the fields up to and including `store`, and zeroes the rest. */
struct survivor {
	const struct survivor_shell *shell;
	void *ctx;
	const struct file_ops *files;
	const char *dir;
	struct wal *wal;
	struct wal_recovered log;
	struct store *store;

	struct raft_conf conf; /* the newest membership in the log or in the store */
	raft_index conf_index;
	struct raft_conf next; /* the membership after the recovery */
	raft_term term_step;   /* by how much the recovery raises the term */
	bool is_takeover;
	raft_index applied;      /* the last applied log index before the recovery */
	uint64_t last_change_ns; /* time of the newest change in the log; 0: unknown */
};

/* Find the current members, and plan a recovery that keeps only this node. Errors: RFS_ECORRUPT; those of the shell. */
[[nodiscard]] int survivor_read(struct survivor *s, struct rfs_err *err);
/* Plan a takeover instead, with `members` as the new Raft configuration. */
void survivor_plan_takeover(struct survivor *s, const struct raft_conf *members,
                            raft_term term_step);
/* Begin the new epoch. The shell may have reopened the store and the log since survivor_read(). After a success, it
 * closes them, and deletes DATADIR_LINEAGE. */
[[nodiscard]] int survivor_rewrite(struct survivor *s, uint64_t date_ns, uint64_t random,
                                   struct rfs_err *err);

#endif
