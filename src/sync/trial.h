/* Tests a version of the synced directory on this host, for `raftctl sync`: makes the service load the files, checks
 * the service, and rolls back if necessary. This code does not depend on the status of other hosts.
 *
 * The version under test (report.testing, see report.h) is saved to disk before the first of the user's commands runs,
 * so that a crash during the test is noticed. That field is cleared only after the version has passed or was rolled
 * back. */
#ifndef RFS_SYNC_TRIAL_H
#define RFS_SYNC_TRIAL_H

#include "health.h"

enum sync_verdict {
	SYNC_PASSED,
	/* The version could not be tested, because the service is stopped or was already failing. The host keeps the
	 * new files anyway, because the version is trusted (sync_trial.is_trusted). Usually it has passed on another
	 * host. */
	SYNC_DELIVERED,
	/* The following verdicts cause a rollback: */
	SYNC_FAILED,
	/* The service did not work before the test either, or the host is behind, so the version is not at fault. */
	SYNC_NO_CURE,
	/* This host could not reach the cluster while the version was loaded, but could again after the rollback. If
	 * that happens twice, the version fails. */
	SYNC_CUT_OFF,
	/* The version is not blamed: the test was cancelled, or the cluster stayed unreachable after the rollback. */
	SYNC_UNDECIDED,
};

/* Tells the canary (the first host to test a version) how to continue its test. SYNC_NO_ANSWER: the cluster did not
 * respond. SYNC_END_EARLY: the version needs no further testing. SYNC_CALL_OFF: cancel the test. */
enum sync_advice { SYNC_GO_ON, SYNC_NO_ANSWER, SYNC_END_EARLY, SYNC_CALL_OFF };

struct sync_trial {
	struct sync_local *local;
	bool is_trusted; /* the host may keep the version even if it cannot test it */
	/* No version has passed on any host yet, so the service may have been failing only because it had no files. */
	bool is_very_first;
	bool has_no_veto; /* the last good version fails on this host too */
	bool was_cut_off; /* the previous test of this version had the verdict SYNC_CUT_OFF */
	uint64_t canary_ms;
	/* Called repeatedly while this host is the canary. Waits for about `ms`, reads the status reports (report.h) of
	 * the other hosts, and publishes this host's own. */
	enum sync_advice (*attend)(void *ctx, uint64_t ms);
	/* Called after a failed test was recorded in local->report, and before the rollback begins. */
	void (*warn)(void *ctx);
	void *ctx;

	enum sync_verdict verdict;
	struct rfs_err why; /* the reason, unless the verdict is SYNC_PASSED */

	/* Private: */
	enum sync_service unit; /* the state of the service's systemd unit before the reload */
	uint64_t health_for_ms;
	/* Whether the reload command ran, and whether it succeeded. */
	bool has_reloaded, has_taken_reload;
};

/* The errors of the functions below come from the local disk. If a function fails and leaves sync_local.report.testing
 * set, call sync_trial_recover() to roll back the unfinished test. */

/* Test the version in report.testing, which sync_local_fetch() must have fetched. */
[[nodiscard]] int sync_trial_run(struct sync_trial *t, struct rfs_err *err);
/* Handle a service that failed some time after its version (report.good) had passed the test: roll back to the earlier
 * version report.settled. t->why must describe the failure. `index` is a recent index of the Raft log. */
[[nodiscard]] int sync_trial_revoke(struct sync_trial *t, uint64_t index, struct rfs_err *err);
/* Restore the files of the last good version in the local directory. If a test was left unfinished, record it as
 * failed, and roll it back. */
[[nodiscard]] int sync_trial_recover(struct sync_local *l, struct rfs_err *err);
/* Reload the service with the last good version, and end the test that report.testing may name. If the service fails
 * afterwards, the host is broken, but no version is blamed. */
[[nodiscard]] int sync_trial_reload(struct sync_local *l, struct rfs_err *err);
/* Install the fetched version `v` on a host that has no version yet, and whose service has not started. Only the
 * --check command runs. Returns -ECANCELED if the check or the installation fails. Unless `is_trusted`, the version
 * must still be tested later. */
[[nodiscard]] int sync_trial_prepare(struct sync_local *l, const struct sync_version *v,
                                     bool is_trusted, struct rfs_err *err);

#endif
