/* What the agent (agent.h) needs from its host: the disk, the user's commands and the clock.
 *
 * A *copy* is one version on the local disk. The agent numbers the copies from 1. The local directory shows one of
 * them at a time. Copy 0 stands for whatever the directory was before the first version.
 *
 * A function that returns an int returns 0, or sets `err`. The client must keep running during a slow function. */
#ifndef RFS_SYNC_SHELL_H
#define RFS_SYNC_SHELL_H

#include "tree.h"

enum sync_step { SYNC_CHECK, SYNC_RELOAD, SYNC_HEALTH };

/* Why a command runs. That decides what may end it early. */
enum sync_purpose {
	SYNC_FOR_WATCH,    /* must_stop() */
	SYNC_FOR_TRIAL,    /* must_abort() */
	SYNC_FOR_ROLLBACK, /* nothing */
};

enum sync_service {
	SYNC_SERVICE_IS_UNKNOWN, /* no unit or health check gives an answer */
	SYNC_SERVICE_RUNS,
	SYNC_SERVICE_IS_UNHEALTHY, /* by its health check; get_service() never returns this */
	SYNC_SERVICE_IS_STOPPED,
	SYNC_SERVICE_HAS_FAILED,
};

struct sync_shell {
	uint64_t (*now_ms)(void *ctx);
	/* Run the client until it has handled an event, at most for `ms`. */
	void (*wait)(void *ctx, uint64_t ms);
	bool (*must_stop)(void *ctx);  /* after the present test */
	bool (*must_abort)(void *ctx); /* even that test */
	void (*log)(void *ctx, bool is_error, const char *text);

	/* Replace the stored report, atomically and durably. */
	int (*save)(void *ctx, struct fs_str report, struct rfs_err *err);
	/* Write a new copy with sync_tree_read(). It is durable after the next save(). After an error, a part may remain. */
	int (*make_copy)(void *ctx, uint64_t copy, const struct sync_tree *t, struct rfs_err *err);
	/* Compare names, types, modes, owners and contents. False after an error. */
	bool (*are_equal)(void *ctx, uint64_t copy, uint64_t other);
	/* Let the directory show a copy; it may show it already. After a crash or an error, it can have a mix of two. */
	int (*show)(void *ctx, uint64_t copy, bool is_trial, struct rfs_err *err);
	bool (*shows_trial)(void *ctx);
	/* Succeeds if the files in the directory still match the current copy. */
	int (*check_dir)(void *ctx, struct rfs_err *err);
	int (*repair_dir)(void *ctx, struct rfs_err *err);
	/* Remove all copies except these. The list can contain zeros. */
	void (*keep_only)(void *ctx, const uint64_t *copies, size_t n);
	/* Remove one file from a copy if `is_destroyed` returns true for its relative path. */
	void (*erase_files)(void *ctx, uint64_t copy,
	                    bool (*is_destroyed)(void *arg, const char *path), void *arg);

	/* Ask the service manager. Waits while the unit starts or stops. Sets `err` if the unit does not run. */
	enum sync_service (*get_service)(void *ctx, enum sync_purpose purpose, struct rfs_err *err);
	int (*start_service)(void *ctx, struct rfs_err *err);
	/* Run the user's command for a step once, if there is one. SYNC_CHECK comes before show(), and must find the copy
	 * at the directory's path; the shell may show it as a trial for that. `err` gets a text such as "the health test
	 * has ended with 22". */
	int (*run)(void *ctx, enum sync_step step, uint64_t copy, const struct sync_version *v,
	           enum sync_purpose purpose, struct rfs_err *err);
	void (*log_health_output)(void *ctx); /* of the last health check */

	/* Find out which new connections between this host and the nodes work. */
	void (*note_reach)(void *ctx);
	/* Succeeds if new connections still reach the cluster as they did for note_reach(). */
	int (*check_reach)(void *ctx, struct rfs_err *err);
};

#endif
