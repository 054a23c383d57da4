/* Runs the user's three commands. A test goes on after SIGTERM, because an unfinished test rejects its version. */
#ifndef RFS_RAFTCTL_SYNC_STEPS_H
#define RFS_RAFTCTL_SYNC_STEPS_H

#include "options.h"
#include "directory/preview.h"
#include "service.h"

#define STEPS_OUTPUT_BYTES 4096

struct steps {
	struct ctl *ctl;
	const struct sync_options *options;
	const struct state_dir *state;
	/* How often systemd has restarted the unit, now and at the last health check. */
	uint64_t restarts, checked_restarts;
	uint64_t crash_end_ms; /* until then, the last such restart counts as a failure */
	bool has_checked;      /* since the last reload */
	char health_output[STEPS_OUTPUT_BYTES]; /* of the last health check, if that has failed */
};

/* Whether the user has pressed Ctrl-C. The cluster stays usable after a signal, so that it gets the result. */
bool steps_must_abort(const struct steps *s);

/* See struct sync_shell. `version` is a number for people. `preview` may be NULL. */
int steps_check(struct steps *s, uint64_t version, const struct preview *preview,
                struct rfs_err *err);
int steps_reload(struct steps *s, uint64_t version, enum sync_purpose purpose, struct rfs_err *err);
int steps_check_health(struct steps *s, uint64_t version, enum sync_purpose purpose,
                       struct rfs_err *err);
void steps_print_health_output(struct steps *s);
enum sync_service steps_get_service(struct steps *s, enum sync_purpose purpose,
                                    struct rfs_err *err);
int steps_start_service(struct steps *s, struct rfs_err *err);
/* Without an agent: let the service load the good files, unless a person has stopped it. */
int steps_reload_good(struct steps *s, uint64_t version, struct rfs_err *err);

#endif
