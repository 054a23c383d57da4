/* The callbacks through which the agent (sync.h) uses its host: the disk, the service and the user's commands.
 *
 * A *copy* is one version of the synced directory, stored on the local disk. The agent numbers the copies from 1. The
 * local directory, from which the service reads, contains the files of one copy at a time. Copy 0 is whatever that
 * directory contained before the first version.
 *
 * A callback that returns an int returns 0 on success, and otherwise sets `err`. A slow callback must keep running the
 * client's event loop. */
#ifndef RFS_SYNC_SHELL_H
#define RFS_SYNC_SHELL_H

#include "tree.h"

enum sync_step { SYNC_CHECK, SYNC_RELOAD, SYNC_HEALTH };

/* Why the agent runs one of the user's commands, such as the health check. The purpose determines what may interrupt
 * the command. */
enum sync_purpose {
	SYNC_FOR_WATCH,    /* routine monitoring; interrupted by must_stop() */
	SYNC_FOR_TRIAL,    /* the test of a version; interrupted by must_abort() */
	SYNC_FOR_ROLLBACK, /* never interrupted */
};

enum sync_service {
	/* The state is unknown, because neither a systemd unit nor a health check is available. */
	SYNC_SERVICE_IS_UNKNOWN,
	SYNC_SERVICE_RUNS,
	SYNC_SERVICE_IS_UNHEALTHY, /* the health check failed; get_service() never returns this */
	SYNC_SERVICE_IS_STOPPED,
	SYNC_SERVICE_HAS_EXITED, /* with success, but systemd did not stop it, as after `pg_ctl stop` */
	SYNC_SERVICE_HAS_FAILED,
};

struct sync_shell {
	/* Like cluster_turn(), for the times at which the agent is idle. */
	void (*wait)(void *ctx, uint64_t ms);
	bool (*must_stop)(void *ctx);  /* whether the agent must exit after the current test */
	bool (*must_abort)(void *ctx); /* whether the agent must also abort the current test */
	void (*log)(void *ctx, bool is_error, const char *text);

	/* Replace the host's status report (report.h) on the local disk, atomically and durably. */
	int (*save)(void *ctx, struct fs_str report, struct rfs_err *err);
	/* Fetch the files of `t` with sync_tree_read(), and store them on the local disk as copy number `copy`. The
	 * copy is durable after the next save(). After an error, a partial copy may remain. */
	int (*make_copy)(void *ctx, uint64_t copy, const struct sync_tree *t, struct rfs_err *err);
	/* Whether two local copies of versions have the same names, types, modes, owners and contents. Returns false
	 * after an error. */
	bool (*are_equal)(void *ctx, uint64_t copy, uint64_t other);
	/* Put the files of copy number `copy` into the local directory, which may already contain them. After a crash
	 * or an error, the directory can contain a mix of two copies. */
	int (*show)(void *ctx, uint64_t copy, bool is_trial, struct rfs_err *err);
	bool (*shows_trial)(void *ctx);
	/* Succeeds if the files in the local directory still match the copy that was last put there. */
	int (*check_dir)(void *ctx, struct rfs_err *err);
	int (*repair_dir)(void *ctx, struct rfs_err *err);
	/* Remove all local copies of versions, except those whose numbers are in `copies`. A 0 in that list means "no
	 * copy", and is ignored. */
	void (*keep_only)(void *ctx, const uint64_t *copies, size_t n);
	/* Call `is_destroyed` with the relative path of each file in copy number `copy`. Remove the file if that call
	 * returns true. */
	void (*erase_files)(void *ctx, uint64_t copy,
	                    bool (*is_destroyed)(void *arg, const char *path), void *arg);

	/* Several agents can share a unit. get_service() and run() wait until no other agent uses it, and reserve it until
	 * the next release_service(). */
	void (*release_service)(void *ctx);
	/* False if another agent has reloaded the unit since this one did. */
	bool (*has_reloaded_last)(void *ctx);
	/* Get the state of the service's systemd unit. Waits while the unit is starting or stopping. Sets `err` if the
	 * unit is not running. */
	enum sync_service (*get_service)(void *ctx, enum sync_purpose purpose, struct rfs_err *err);
	/* Whether the last get_service() found a wrapper with a running part, even if another part was down. */
	bool (*has_running_part)(void *ctx);
	/* Whether the last get_service() found a unit that was certainly stopped on request, and not by the reload
	 * command. */
	bool (*was_stopped_by_user)(void *ctx);
	int (*start_service)(void *ctx, struct rfs_err *err);
	/* Run the user's command for `step` once, if one is configured. On failure, `err` is set to a text such as "the
	 * health check exited with status 22".
	 *
	 * The agent runs the --check command (SYNC_CHECK) before calling show(), but that command must see the new
	 * files in the local directory. So this callback may install the files itself, as show() does when `is_trial`
	 * is set. */
	int (*run)(void *ctx, enum sync_step step, uint64_t copy, const struct sync_version *v,
	           enum sync_purpose purpose, struct rfs_err *err);
	void (*log_health_output)(void *ctx); /* log the output of the last health check */

	/* Test which new connections between this host and the nodes work, and remember the result for
	 * check_reach(). */
	void (*note_reach)(void *ctx);
	/* Succeeds if new connections to and from the cluster still work as well as they did in note_reach(). */
	int (*check_reach)(void *ctx, struct rfs_err *err);
};

#endif
