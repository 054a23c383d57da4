/* Lets the service load a version, judges the result, and rolls back. None of that needs the board.
 *
 * report.testing is on the disk from before the first command until the service has a version that has passed. */
#ifndef RFS_SYNC_TRIAL_H
#define RFS_SYNC_TRIAL_H

#include "health.h"

enum sync_verdict {
	SYNC_PASSED,
	SYNC_DELIVERED, /* the host keeps a trusted version, although its service works no better than before */
	/* These end with a rollback: */
	SYNC_FAILED,
	SYNC_NO_CURE, /* the service did not work before either, so the version is not to blame */
	SYNC_CUT_OFF, /* the cluster was out of reach only with this version; a second time proves the cause */
	SYNC_UNDECIDED, /* the cluster is out of reach with the old files too, or the test was called off */
};

/* What the canary learns from the board. */
enum sync_advice { SYNC_GO_ON, SYNC_NO_ANSWER, SYNC_END_EARLY, SYNC_CALL_OFF };

struct sync_trial {
	struct sync_local *local;
	bool is_trusted;    /* the host may keep the version without a test */
	bool is_very_first; /* no host has a version, so the service may not be able to work yet */
	bool was_cut_off;   /* the last verdict for this version */
	uint64_t canary_ms;
	/* Wait for about `ms` during the canary's time, and keep the board up to date. */
	enum sync_advice (*attend)(void *ctx, uint64_t ms);
	void (*warn)(void *ctx); /* the report has a new failure, and the rollback begins */
	void *ctx;

	enum sync_verdict verdict;
	struct rfs_err why; /* unless it has passed */

	/* Private: */
	enum sync_service unit; /* before the reload */
	uint64_t health_for_ms;
	bool has_reloaded, has_taken_reload; /* the command has run, and has succeeded */
};

/* These functions return errors of the disk. If report.testing is then still set, call sync_trial_recover(). */

/* Test the next version, which report.testing names. */
int sync_trial_run(struct sync_trial *t, struct rfs_err *err);
/* The good version has failed after its test, for the reason t->why. Roll back to the settled one. `index` is a recent log index. */
int sync_trial_revoke(struct sync_trial *t, uint64_t index, struct rfs_err *err);
/* Show the good copy. If a test has begun, it counts as failed, and is rolled back. */
int sync_trial_recover(struct sync_local *l, struct rfs_err *err);
/* Revert the local edits of the good copy, and reload. */
int sync_trial_repair(struct sync_local *l, struct rfs_err *err);
/* Show the next version as the first copy, for a service that does not run yet. Only the check runs; -ECANCELED: it has
 * failed. Unless `is_trusted`, the version still needs its test. */
int sync_trial_prepare(struct sync_local *l, const struct sync_version *v, bool is_trusted,
                       struct rfs_err *err);

#endif
