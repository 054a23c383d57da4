/* Runs the commands that the user gave to `raftctl sync` with --check, --exec and --health. If sync receives SIGTERM
 * while it tests a new version of the files, it finishes the test before it exits. An unfinished test would cause the
 * version to be rejected. */
#ifndef RFS_SYNC_HOST_STEPS_H
#define RFS_SYNC_HOST_STEPS_H

#include "../directory/preview.h"
#include "request.h"
#include "service.h"
#include "unit_lock.h"

#define STEPS_OUTPUT_BYTES 4096

struct steps {
	const struct sync_caller *caller;
	const struct sync_request *request;
	const struct state_dir *state;
	struct unit_status unit; /* as last seen */
	bool was_watched;        /* if so, masking the unit is a way to stop it */
	uint64_t reloaded_ms;    /* when the last reload command ended */
	struct unit_lock lock;
	uint64_t checked_restarts; /* unit.restarts at the last health check */
	/* After systemd has restarted the crashed service, health checks are treated as failed until this time. */
	uint64_t crash_end_ms;
	/* A health check has passed since sync last reloaded or started the service. */
	bool has_checked;
	/* The output of the last health check, if it failed. */
	char health_output[STEPS_OUTPUT_BYTES];
};

/* Whether sync must abort its test of a version, because the user pressed Ctrl-C. Also clears the interrupt flag
 * (interrupts_pending()), so that sync can still send the test's result to the cluster. */
bool steps_must_abort(const struct steps *s);

/* These functions implement callbacks of struct sync_shell (sync/shell.h). `version` is the version number that users
 * see for the synced files. If `preview` is not NULL, the --check command runs in the private mount namespace that
 * `preview` describes (directory/preview.h). */
[[nodiscard]] int steps_check(struct steps *s, uint64_t version, const struct preview *preview,
                              struct rfs_err *err);
[[nodiscard]] int steps_reload(struct steps *s, uint64_t version, enum sync_purpose purpose,
                               struct rfs_err *err);
[[nodiscard]] int steps_check_health(struct steps *s, uint64_t version, enum sync_purpose purpose,
                                     struct rfs_err *err);
void steps_show_health_output(struct steps *s);
enum sync_service steps_get_service(struct steps *s, enum sync_purpose purpose,
                                    struct rfs_err *err);
bool steps_was_stopped_by_user(const struct steps *s);
[[nodiscard]] int steps_start_service(struct steps *s, struct rfs_err *err);
/* Reload the service after an unfinished test, when the local directory has the last good version again. If the service
 * `was_running` before the test, also start its unit if that has failed. A stopped unit stays stopped. */
[[nodiscard]] int steps_reload_good(struct steps *s, uint64_t version, bool was_running,
                                    struct rfs_err *err);

#endif
